// For every key of the resource, a wrong value and its correction. A new key needs a value in
// testdata/mistakes.yaml.
#include <fstream>
#include <sstream>

#include "lib/json/difference.h"
#include "platform/operator/definitions.h"
#include "platform/operator/resource_fields.h"
#include "simulated_kubernetes.h"

namespace pgherd::kube_operator {
namespace {

JsonObject mistakes_file(std::string_view part) {
    std::ostringstream text;
    text << std::ifstream(PGHERD_TESTDATA "/mistakes.yaml").rdbuf();
    return object_or_empty(yaml(text.str()), part);
}

JsonObject schema_of_spec() {
    const std::string all = definitions_yaml();
    const JsonObject definition = yaml(all.substr(0, all.find("\n---\n")));
    return section_at(definition.at("spec").at("versions").at(0).as_object(),
                      {"schema", "openAPIV3Schema", "properties", "spec"});
}

// By key: a merge patch for `right` with the wrong value, and with what the schema requires beside it.
std::map<std::string, JsonObject> mistakes_in(const JsonObject& schema, const JsonObject& right,
                                              const JsonObject& wrong) {
    JsonObject properties = object_or_empty(schema, "properties");
    if (const JsonObject& entry = object_or_empty(schema, "additionalProperties");
        entry.contains("properties"))
        properties["one"] = entry;
    std::map<std::string, JsonObject> found;
    for (const auto& [key, inner] : properties) {
        const std::string name(key);
        if (!wrong.contains(key)) {
            ADD_FAILURE() << "testdata/mistakes.yaml has no wrong value for " << name;
            continue;
        }
        JsonObject patch;
        for (const Json& required : list_in(schema, "required"))
            if (!right.contains(required.as_string()))
                patch[required.as_string()] = wrong.at(required.as_string());
        const auto below =
            mistakes_in(inner.as_object(), object_or_empty(right, key), object_or_empty(wrong, key));
        if (below.empty()) (found[name] = patch)[key] = wrong.at(key);
        for (const auto& [path, value] : below)
            (found[fmt::format("{}.{}", name, path)] = patch)[key] = value;
    }
    return found;
}

JsonObject patched(JsonObject spec, const JsonObject& patch) {
    merge_patch(spec, patch);
    return spec;
}

void expect_same_end(const SimulatedKubernetes& corrected, const SimulatedKubernetes& faultless) {
    EXPECT_EQ(corrected.told("Ready"), "");
    EXPECT_EQ(difference(corrected.cluster.config, faultless.cluster.config), "");
    for (const auto& [id, object] : faultless.cluster.objects)
        if (id.first != Kind::secret && object_or_empty(object, "metadata").contains("ownerReferences"))
            EXPECT_TRUE(corrected.cluster.find(id.first, id.second) == object)
                << to_string(id.first) << " " << id.second << "\n"
                << difference(corrected.cluster.find(id.first, id.second), object);
}

void expect_every_correction(int members, bool running, Harm harm) {
    const JsonObject right = patched(mistakes_file("right"), {{"members", members}});
    const SimulatedKubernetes empty(right);
    SimulatedKubernetes faultless = empty;
    faultless.apply(right);
    ASSERT_EQ(faultless.told("Ready"), "");
    for (const auto& [key, mistake] : mistakes_in(schema_of_spec(), right, mistakes_file("wrong"))) {
        if (harm == Harm::never_ready && values_that_replace(Pods::members, mistake).empty()) continue;
        SCOPED_TRACE(key);
        SimulatedKubernetes kubernetes = running ? faultless : empty;
        kubernetes.harm = harm;
        kubernetes.apply(patched(right, mistake));
        kubernetes.apply(right);
        expect_same_end(kubernetes, faultless);
    }
}

TEST(Mistakes, AreCorrectedInANewCluster) {
    expect_every_correction(2, false, Harm::never_starts);
}

TEST(Mistakes, AreCorrectedInARunningCluster) {
    expect_every_correction(3, true, Harm::never_starts);
}

TEST(Mistakes, AreCorrectedIfTheMembersRunButNoPodIsReady) {
    expect_every_correction(3, false, Harm::never_ready);
}

TEST(Mistakes, ASidecarThatFailsOnlyOnThePrimaryCanBeRemoved) {
    for (const int members : {1, 2, 3}) {
        SCOPED_TRACE(members);
        const JsonObject right{{"members", members}};
        SimulatedKubernetes kubernetes(right);
        kubernetes.harm = Harm::never_ready;
        kubernetes.apply(patched(right, yaml("podTemplate: {spec: {containers: [{name: side, image: s}]}}")));
        for (int standby = 1; standby < members; ++standby)
            merge_patch(kubernetes.cluster.object(Kind::pod, kubernetes.cluster.member_name(standby)),
                        yaml("status: {conditions: [{type: Ready, status: 'True'}]}"));
        EXPECT_EQ(kubernetes.told("Available"), "");
        EXPECT_TRUE(flag_in(object_or_empty(kubernetes.cluster.find(Kind::service, "shop-primary"), "spec"),
                            "publishNotReadyAddresses"));
        kubernetes.apply(right);
        EXPECT_EQ(kubernetes.told("Ready"), "");
        EXPECT_EQ(kubernetes.switchovers, members == 1 ? 0 : 1);
    }
}

TEST(Mistakes, AnImageThatNoMemberHasRunIsForgottenWithItsKey) {
    const JsonObject right = yaml("members: 3");
    for (const char* mistake : {"image: wrong", "{postgres: 17, allowUpgradeTo: 17}"}) {
        SimulatedKubernetes kubernetes(right);
        kubernetes.apply(right);
        kubernetes.apply(patched(right, yaml(mistake)));
        kubernetes.apply(right);
        EXPECT_EQ(kubernetes.told("Ready"), "") << mistake;
    }
}

// A new cluster whose claim has got no volume.
SimulatedKubernetes with_wrong_class() {
    SimulatedKubernetes kubernetes(yaml("{members: 1, storage: {storageClassName: local}}"));
    kubernetes.apply(yaml("{members: 1, storage: {size: 9Ti, storageClassName: wrong}}"));
    return kubernetes;
}

TEST(Mistakes, AClaimWithoutAVolumeKeepsNoSizeFromShrinking) {
    EXPECT_EQ(text_in(with_wrong_class().cluster.status(), "storageSize"), "0");
}

TEST(Mistakes, ClaimsWithoutVolumesDoNotBindTheNextResourceOfThatName) {
    const SimulatedKubernetes former = with_wrong_class();
    Example cluster("members: 1");
    const JsonObject& blank = former.cluster.find(Kind::claim, "data-shop-0");
    for (const char* name : {"data-shop-0", "wal-shop-0"}) {
        cluster.objects[{Kind::claim, name}] = blank;
        make_section(cluster.object(Kind::claim, name), {"metadata"})["name"] = name;
    }
    EXPECT_NE(reason_of(reconcile(cluster)), "InvalidSpec");
}

TEST(Mistakes, AClaimThatMayGetDataIsKeptAndNamed) {
    for (const char* difference :
         {"spec: {volumeName: restored}", "spec: {dataSource: {name: snapshot}}",
          "spec: {dataSourceRef: {name: snapshot}}", "spec: {selector: {matchLabels: {a: b}}}",
          "metadata: {annotations: null}"}) {
        SimulatedKubernetes kubernetes = with_wrong_class();
        merge_patch(kubernetes.cluster.object(Kind::claim, "data-shop-0"), yaml(difference));
        const JsonObject before = kubernetes.cluster.find(Kind::claim, "data-shop-0");
        kubernetes.apply(yaml("{members: 1, storage: {storageClassName: local}}"));
        EXPECT_EQ(kubernetes.cluster.find(Kind::claim, "data-shop-0"), before) << difference;
        EXPECT_TRUE(kubernetes.told("Synced").contains("kubectl delete pvc data-shop-0")) << difference;
    }
}

}  // namespace
}  // namespace pgherd::kube_operator
