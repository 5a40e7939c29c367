// The charm's Services, on a real API server.
#include "platform/container/kept_services.h"

#include "cluster/kube_api/testing/kube_testing.h"
#include "lib/eventloop/spawn.h"

namespace pgherd::container {
namespace {

class KeptServicesTest : public testing::Test {
  protected:
    KeptServicesTest() {
        make(
            "/apis/apps/v1", "statefulsets",
            R"({"metadata": {"name": "pg"}, "spec": {"serviceName": "pg", "selector": {"matchLabels": {"a": "b"}},
                 "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}})");
        for (const auto& [name, label] :
             {std::pair{"pg-primary", R"("pgherd.dev/kept": "pg")"}, {"other", R"("x": "y")"}})
            make(
                "/api/v1", "services",
                fmt::format(
                    R"({{"metadata": {{"name": "{}", "labels": {{{}}}}}, "spec": {{"selector": {{"role": "primary"}},
                                 "ports": [{{"name": "database", "port": 5432}}]}}}})",
                    name, label));
    }

    std::string path(const std::string& group, const std::string& kind) const {
        return fmt::format("{}/namespaces/{}/{}", group, name_space_, kind);
    }
    void make(const std::string& group, const std::string& kind, const std::string& object) {
        const auto made = server_.request(loop_, "POST", path(group, kind), object);
        ASSERT_TRUE(made) << made.error().message;
    }
    void remove(const std::string& group, const std::string& kind, const std::string& name) {
        const auto gone = server_.request(loop_, "DELETE", path(group, kind) + "/" + name);
        ASSERT_TRUE(gone) << gone.error().message;
    }
    // Its specification; nothing: there is no such Service.
    std::optional<Json> service(const std::string& name) {
        const auto found = server_.request(loop_, "GET", path("/api/v1", "services") + "/" + name);
        return found ? std::optional(found->at("spec")) : std::nullopt;
    }
    void look() {
        std::optional<Status> done;
        const auto run = [](KeptServices& services, std::optional<Status>& result) -> asio::awaitable<void> {
            result = co_await services.look();
        };
        spawn(loop_, run(kept_, done));
        ASSERT_TRUE(loop_.run_until([&] { return done.has_value(); }, kKubeLimit));
        ASSERT_TRUE(*done) << done->error().message;
    }
    KubernetesConfig config() const {
        KubernetesConfig config;
        config.namespace_ = name_space_;
        config.kubeconfig = server_.kubeconfig();
        return config;
    }

    EventLoop loop_;
    KubeServer& server_ = kube_server(loop_);
    const std::string name_space_ = fresh_namespace(loop_);
    kube::Api api_{loop_, kube::find_access(config(), {}).value(), config()};
    int told_ = 0;
    KeptServices kept_{loop_, api_, "pg", [this] { ++told_; }};
};

TEST_F(KeptServicesTest, ComeBackWithTheirAddress) {
    look();
    const auto before = service("pg-primary");
    ASSERT_TRUE(before);
    loop_.run_until([&] { return told_ > 0; }, kKubeLimit);  // the list that every watch begins with
    told_ = 0;
    remove("/api/v1", "services", "pg-primary");
    remove("/api/v1", "services", "other");
    EXPECT_TRUE(loop_.run_until([&] { return told_ > 0; }, kKubeLimit));
    look();
    EXPECT_EQ(service("pg-primary"), before);
    EXPECT_FALSE(service("other"));
}

TEST_F(KeptServicesTest, GoWithTheirStatefulSet) {
    look();
    remove("/apis/apps/v1", "statefulsets", "pg");
    remove("/api/v1", "services", "pg-primary");
    look();
    EXPECT_FALSE(service("pg-primary"));
}

}  // namespace
}  // namespace pgherd::container
