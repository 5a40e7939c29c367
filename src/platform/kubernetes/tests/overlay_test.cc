#include "platform/kubernetes/overlay.h"

#include <gtest/gtest.h>

#include "lib/json/yaml.h"
#include "platform/kubernetes/pod.h"

namespace pgherd::kubernetes {
namespace {

JsonObject spec(const std::string& text) {
    return parse_yaml("spec: " + text, "test").value().as_object();
}

TEST(Overlay, ChangesTheEntriesThatItNamesAndAppendsOthers) {
    JsonObject pod = spec(R"({
        dnsPolicy: Default, args: [a], tolerations: [{key: a}], volumes: [{name: tmp, emptyDir: {}}],
        containers: [{name: main, image: i, volumeMounts: [{name: run, mountPath: /a}]}]})");
    apply_overlay(pod, spec(R"({
        dnsPolicy: null, args: [b], tolerations: [{key: b}], volumes: [{name: tmp, ephemeral: {}}],
        containers: [{name: side}, {name: main, volumeMounts: [{name: run, mountPath: /b}]}]})"));
    EXPECT_EQ(pod, spec(R"({
        args: [b], tolerations: [{key: a}, {key: b}], volumes: [{name: tmp, ephemeral: {}}],
        containers: [{name: main, image: i, volumeMounts: [{name: run, mountPath: /a}, {name: run, mountPath: /b}]},
                     {name: side}]})"));
}

TEST(Overlay, MayAddToAMembersPodButNotHideItsData) {
    const JsonObject pod = member_pod({.name = "shop"});
    EXPECT_TRUE(check_overlay(pod, spec(R"({
        volumes: [{name: token}, {name: shm}],
        containers: [{name: postgresql, env: [{name: TZ}], volumeMounts: [{name: token, mountPath: /token}]},
                     {name: side, image: i}]})")));
    for (const auto& [text, named] :
         {std::pair{"{containers: [{name: postgresql, env: [{name: PGDATA}]}]}", "PGDATA"},
          {"{containers: [{name: postgresql, env: [{name: PATRONI_SCOPE}]}]}", "PATRONI_SCOPE"},
          {"{containers: [{name: postgresql, volumeMounts: [{mountPath: /var/lib/postgresql/data}]}]}",
           "/data"},
          {"{containers: [{name: postgresql, volumeMounts: null}]}", "volumeMounts"},
          {"{containers: [{name: postgresql, image: other}]}", "image"},
          {"{containers: [{name: postgres}]}", "is named `postgresql`"},
          {"{containers: {name: postgresql}}", "lists of objects"},
          {"{volumes: [{name: data}]}", "data"},
          {"{volumes: [{name: passwords}]}", "passwords"}}) {
        const Status checked = check_overlay(pod, spec(text));
        ASSERT_FALSE(checked) << text;
        EXPECT_TRUE(checked.error().message.contains(named)) << checked.error().message;
    }
}

}  // namespace
}  // namespace pgherd::kubernetes
