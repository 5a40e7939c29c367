#include "agent/main/notes_file.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "lib/base/descriptor.h"
#include "lib/base/files.h"

namespace pgherd::app {
namespace {

constexpr off_t kMaxSize = 1024 * 1024;
constexpr std::size_t kKept = 256 * 1024;  // of a file that has become too long

// The last part of the text, from the beginning of a line.
std::string_view newest(std::string_view text) {
    if (text.size() <= kKept) return text;
    text.remove_prefix(text.size() - kKept);
    return text.substr(text.find('\n') + 1);
}

void write_line(const std::string& path, const std::string& line) {
    const Descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
    if (!file || !write_all(file.get(), line)) return;
    struct stat status{};
    if (::fstat(file.get(), &status) != 0 || status.st_size <= kMaxSize) return;
    if (const auto text = read_file(path)) (void)write_file_atomically(path, newest(*text));
}

}  // namespace

std::string NotesFile::read() {
    const auto text = read_file(path_);
    if (!text) return {};
    // A crash of the machine may have cut off the last line. What comes next is a line of its own.
    if (!text->ends_with('\n')) append("\n");
    return std::string(newest(*text));
}

void NotesFile::append(const std::string& line) {
    (void)worker_.run([path = path_, line] { write_line(path, line); }, [] {});
}

}  // namespace pgherd::app
