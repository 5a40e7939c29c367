// Which of the supervisor's records go into the state file, and how they come back.
//
// Changes, tasks, notices and identities come back always; the layers of clients only after a crash, and not
// after an orderly end nor in a new container: then clients expect an empty plan, as from Pebble.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/ports/log.h"
#include "supervisor/daemon/state_file.h"
#include "supervisor/plan/change_book.h"
#include "supervisor/plan/identities.h"
#include "supervisor/plan/layer_stack.h"
#include "supervisor/plan/notice_book.h"

namespace pgherd::supervisor {

struct Books {
    supervise::NoticeBook notices;
    supervise::ChangeBook changes{notices};
    supervise::Identities identities;
    supervise::LayerStack layers;
};

class StateKeeper {
  public:
    // Records with another `boot_id` come from an earlier container.
    StateKeeper(Books& books, std::string boot_id, Log& log);

    // Reads the state file into the books, which have the layers of files already. When this is not called,
    // nothing is ever written.
    void restore(std::string path);
    // To be called after `restore`: begins a new journal with all records. When that fails, `save` tries
    // again.
    void begin();
    // Keeps what has changed in the books of changes and notices.
    void save(Instant now);
    void keep_layer(const supervise::Layer& layer);  // of a client; with the next `save`
    Status keep_identities();                        // on disk when this returns well
    void keep_end();                                 // an orderly one; with the next `save`

  private:
    struct Found;
    void sort(const JsonObject& record, Found& found);
    void restore_layers(const std::vector<JsonObject>& records);
    Status rewrite();
    void append_changes();
    void write_everything(const std::function<void(const JsonObject&)>& write) const;

    Books& books_;
    std::string boot_id_;
    Log& log_;
    std::optional<StateFile> file_;
    std::map<std::string, supervise::Layer> client_layers_;
    Instant next_rewrite_{};
    bool ended_ = false;  // in order
};

}  // namespace pgherd::supervisor
