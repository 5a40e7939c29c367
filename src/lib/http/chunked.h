// Works around a bug of Boost.Beast's parser (1.81): when it sees the last chunk for a second time, it
// asserts that there are at least five bytes. A peer that sends "0\r\n" and the rest a byte at a time would
// end the program.
#pragma once

#include <cstddef>

namespace pgherd {

// Whether the parser may see the bytes that are there now. A chunked message still has at least "0\r\n\r\n"
// to come, so nothing that is complete is held back.
template <class Parser>
bool is_worth_parsing(const Parser& parser, std::size_t size) {
    return !parser.is_header_done() || !parser.chunked() || size >= 5;
}

}  // namespace pgherd
