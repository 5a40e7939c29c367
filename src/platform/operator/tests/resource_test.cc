#include "platform/operator/resource.h"

#include "example.h"
#include "platform/kubernetes/user_secret.h"
#include "platform/operator/quantity.h"

namespace pgherd::kube_operator {
namespace {

Result<Resource> resource_with(std::string_view spec) {
    return read_resource(Example(spec).resource);
}

TEST(Resource, HasTheKeysOfTheClusterSpecInCamelCase) {
    const auto read = resource_with(
        R"({synchronous: off, pooler: {maxClients: 7}, parameters: {log_lock_waits: on, a.b: "1.10"},
        users: {night_job: {passwordSecretRef: {name: mine, key: word}}},
        backup: {repositories: {my_s3: {bucket: b, endpoint: e, accessKeySecretRef: {name: s3, key: id}, secretKeySecretRef: {name: s3, key: key}}}}})");
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(read->document.synchronous, SynchronousMode::off);
    EXPECT_EQ(read->document.care.pooler.max_clients, 7);
    EXPECT_EQ(read->document.parameters,
              (std::map<std::string, std::string>{{"a.b", "1.10"}, {"log_lock_waits", "on"}}));
    EXPECT_EQ(read->passwords.at("night_job").key, "word");
    EXPECT_EQ(read->document.care.backup.repositories.at("my_s3").key_file, "/etc/pgherd/backup/copy_s3_id");
    EXPECT_EQ(read->backup_files.at("copy_s3_key").secret, "s3");
}

TEST(Resource, HasTheKeysOfKubernetes) {
    const auto read = resource_with(
        R"({walStorage: {size: 1Gi, storageClassName: ""}, placement: {acrossZones: Required, tolerations: [{key: a}]},
        services: {pooler: {type: NodePort, labels: {a: b}}}, tls: {hostNames: [db]}, deletionPolicy: Delete})");
    ASSERT_TRUE(read) << read.error().message;
    const kubernetes::Shape& shape = read->shape;
    EXPECT_EQ(shape.wal.value().storage_class, "");
    EXPECT_FALSE(shape.data.storage_class);
    EXPECT_EQ(shape.placement.zones, kubernetes::Spread::required);
    EXPECT_EQ(shape.placement.nodes, kubernetes::Spread::preferred);
    EXPECT_EQ(shape.placement.tolerations.size(), 1U);
    EXPECT_EQ(shape.services.at("pooler"), yaml("{metadata: {labels: {a: b}}, spec: {type: NodePort}}"));
    EXPECT_EQ(shape.host_names, std::vector<std::string>{"db"});
    EXPECT_TRUE(read->deletes_data);
    EXPECT_FALSE(resource_with("{}")->shape.wal);
}

TEST(Resource, NamesAMistakeAsTheResourceSpellsIt) {
    const auto read = resource_with("{pooler: {maxLag: lots}, backup: {full: daily}}");
    ASSERT_FALSE(read);
    EXPECT_TRUE(read.error().message.contains("spec.pooler.maxLag: ")) << read.error().message;
    EXPECT_TRUE(read.error().message.contains("spec.backup.full: ")) << read.error().message;
}

TEST(Resource, TakesADirectoryForBackupsOnlyOnASharedVolume) {
    const auto accepts = [](std::string_view path, std::string_view volume) {
        return resource_with(
                   fmt::format(R"({{backup: {{repositories: {{near: {{path: {}}}}}}}, podTemplate: {{spec: {{
            volumes: [{{name: v, {}}}], containers: [{{name: postgresql, volumeMounts: [{{name: v, mountPath: /backups}}]}}]}}}}}})",
                               path, volume))
            .has_value();
    };
    EXPECT_TRUE(accepts("/backups/shop", "persistentVolumeClaim: {claimName: c}"));
    EXPECT_FALSE(accepts("/backups/shop", "emptyDir: {}"));
    for (const char* path : {"/backups2", "/backups/../tmp", "/var/lib/postgresql/backups"})
        EXPECT_FALSE(accepts(path, "persistentVolumeClaim: {claimName: c}")) << path;
}

TEST(Images, OfAnotherVersionHaveNoDigestUnlessTheyAreNamed) {
    const kubernetes::Images images{.usual = "r:5000/pgherd:1@sha256:a",
                                    .by_version = {{17, "r/seventeen@sha256:b"}}};
    EXPECT_EQ(images.of(0), images.usual);
    EXPECT_EQ(images.of(17), "r/seventeen@sha256:b");
    EXPECT_EQ(images.of(18), "r:5000/pgherd:1-18");
}

TEST(Resource, RefusesAUserThatKubectlHasDropped) {
    Example cluster("users: {kept: {}}");
    make_section(cluster.resource, {"metadata", "annotations"})[kLastApplied] =
        R"({"spec": {"users": {"app": null, "kept": null}}})";
    const auto read = read_resource(cluster.resource);
    ASSERT_FALSE(read);
    EXPECT_TRUE(read.error().message.contains("`app: {}`")) << read.error().message;
    cluster.change("users: {app: {}}");
    EXPECT_TRUE(read_resource(cluster.resource));
}

TEST(Resource, LetsMemoryFollowTheLimitUnlessAParameterIsGiven) {
    const auto read = resource_with(
        "{resources: {limits: {memory: 4Gi}, requests: {memory: 1Gi}}, parameters: {Effective_Cache_Size: "
        "1GB}}");
    ASSERT_TRUE(read);
    EXPECT_EQ(read->shape.pod_parameters.at("shared_buffers"), "1024MB");
    EXPECT_EQ(read->document.parameters,
              (std::map<std::string, std::string>{{"Effective_Cache_Size", "1GB"},
                                                  {"maintenance_work_mem", "256MB"}}));
    EXPECT_TRUE(resource_with("{resources: {limits: {memory: 4Gi}}, parameters: {shared_buffers: 2GB}}")
                    ->shape.pod_parameters.empty());
    EXPECT_FALSE(resource_with("{resources: {limits: {memory: 512m}}}")) << "these are millibytes";
}

// A change of this hash would restart every cluster.
TEST(Resource, HasTheSameHashOfItsPodKeysInEveryVersion) {
    EXPECT_EQ(
        resource_with("{image: a, resources: {limits: {memory: 1Gi}}, walStorage: {size: 1Gi}, members: 5}")
            ->pod_keys,
        "95b840d517332bd8");
}

TEST(Quantity, IsComparedByValue) {
    EXPECT_EQ(quantity_of(Json("0.5")), quantity_of(Json("500m")));
    EXPECT_EQ(quantity_of(Json("2048Mi")), quantity_of(Json("2Gi")));
    EXPECT_EQ(quantity_of(Json(2000)), quantity_of(Json("2k")));
    for (const char* wrong : {"", "Gi", "2GB", "2 Gi"}) EXPECT_FALSE(quantity_of(Json(wrong))) << wrong;
}

TEST(UserSecret, HasANameThatKubernetesTakesAndNoOtherSecretHas) {
    EXPECT_EQ(kubernetes::user_secret_name("shop", "Night_Job"), "shop-night-job");
    EXPECT_EQ(kubernetes::user_secret_name("shop", "backup"), "shop-backup-user");
    EXPECT_NE(kubernetes::user_secret_name("shop", "é"), kubernetes::user_secret_name("shop", "ü"));
    EXPECT_FALSE(kubernetes::user_secret_name("shop", "é").ends_with('-'));
}

}  // namespace
}  // namespace pgherd::kube_operator
