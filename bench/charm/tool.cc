// Every hook tool of Juju, as cheap as a program can be: prints the file "TOOL LAST-ARGUMENT" or "TOOL" in
// $ANSWERS, and records the call. What is left of a hook's time is the charm's own.
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>

int main(int count, char** argv) {
    const char* slash = std::strrchr(argv[0], '/');
    const std::string folder = std::getenv("ANSWERS"), name = slash ? slash + 1 : argv[0];
    if (std::FILE* calls = std::fopen((folder + "/calls").c_str(), "a")) {
        std::fprintf(calls, "%s %s\n", name.c_str(), count > 1 ? argv[1] : "");
        std::fclose(calls);
    }
    std::FILE* answer = std::fopen((folder + "/" + name + " " + argv[count - 1]).c_str(), "r");
    if (!answer) answer = std::fopen((folder + "/" + name).c_str(), "r");
    if (answer) {
        char text[65536];
        for (std::size_t got; (got = std::fread(text, 1, sizeof text, answer)) > 0;)
            std::fwrite(text, 1, got, stdout);
        std::fclose(answer);
    }
    return 0;
}
