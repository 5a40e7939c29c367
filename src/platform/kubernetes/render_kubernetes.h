// A cluster document to the manifests that run it on Kubernetes without an operator.
#pragma once

#include <string>
#include <vector>

#include "cluster/spec/cluster_document.h"
#include "platform/kubernetes/shape.h"

namespace pgherd {

struct KubernetesChoices {
    std::string image;  // empty = kUsualImage, with "-MAJOR" for another version
    std::string storage = kubernetes::kUsualStorage;  // of each member
    bool assigned_user_ids = false;                   // as in Shape
};

// An error says what the document asks for and Kubernetes cannot give.
Result<std::string> render_kubernetes(const ClusterDocument& document, const KubernetesChoices& choices);

// A file for backups that the document names and the manifests do not bring into the pods.
struct FileOutsideOfPods {
    std::string name;
    std::string secret;   // into which it belongs
    std::string in_pods;  // its name there, which the document should have instead
};
std::vector<FileOutsideOfPods> files_outside_of_pods(const ClusterDocument& document);

}  // namespace pgherd
