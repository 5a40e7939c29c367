// Changes of single objects, each bound to the version that it was based on.
//
// A change is first checked against the cached object, which may be old. If that check refuses it, the object
// is read and the check is repeated; the same happens when the API refuses the change because its version is
// old. So changes of different records in one object do not disturb each other.
//
// When an answer is lost, the object shows what has happened: a change carries the name of its write, and the
// API accepts only one change of each version. If the object has changed too often since, the outcome stays
// unknown.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cluster/kube_api/api.h"
#include "cluster/store_kube/cluster_objects.h"

namespace pgherd::kube {

struct Draft {
    AnnotationChanges annotations;
    AnnotationChanges labels;  // of a pod
    std::optional<Json> subsets;
};

class Writer {
  public:
    Writer(EventLoop& loop, Api& api, const Layout& layout, ObjectCache& cache)
        : loop_(loop), api_(api), layout_(layout), cache_(cache) {}

    // `base`: null when there is no such object. Gives nothing when nothing has to be changed. An error on a
    // base that is not fresh asks for a fresh one.
    using Judge = std::function<asio::awaitable<Result<std::optional<Draft>>>(
        const CachedObject* base, bool fresh, const std::string& write)>;
    // The object as it is afterwards; null when there is none.
    asio::awaitable<Result<CachedObjectPtr>> change(Kind kind, std::string object, Judge judge,
                                                    Instant deadline);
    // Null: it does not exist.
    asio::awaitable<Result<CachedObjectPtr>> get(Kind kind, std::string object, Instant deadline);
    asio::awaitable<Result<ObjectList>> list(Kind kind, Instant deadline);
    // Deletes only this version; 0 stands for any version. Errors: conflict, not_found.
    asio::awaitable<Status> erase(Kind kind, std::string object, std::string uid, std::int64_t version,
                                  Instant deadline);
    asio::awaitable<Result<Object>> create(Kind kind, const JsonObject& body, Instant deadline);
    asio::awaitable<Result<Object>> patch(Kind kind, const std::string& object, const JsonObject& body,
                                          Repeat repeat, Instant deadline);

    std::string collection(Kind kind) const;
    std::string listing(Kind kind) const;
    // What every new object begins with; `annotations`: those with a value.
    JsonObject new_object(Kind kind, const std::string& name, const AnnotationChanges& annotations) const;

  private:
    asio::awaitable<Result<Object>> send(Kind kind, const std::string& object, const CachedObject* base,
                                         const Draft& draft, Instant deadline);
    std::string path(Kind kind, const std::string& object) const { return collection(kind) + "/" + object; }

    EventLoop& loop_;
    Api& api_;
    const Layout& layout_;
    ObjectCache& cache_;
};

JsonObject to_json(const AnnotationChanges& changes);

// What became of a write whose answer was lost, as the object shows it now.
enum class Outcome { done, not_done, open, unknown };  // open: it may still happen; unknown: it may have
Outcome outcome_of(const std::string& write, std::int64_t base_version, const std::string& base_write,
                   const CachedObject* now);

}  // namespace pgherd::kube
