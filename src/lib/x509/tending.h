// Keeps the certificate files of a cluster in order: those of its authority, and those of a member.
//
// An authority is a file with all certificates that are trusted, and beside it a file with the keys that
// sign. The members of one machine share it. Whoever works on it holds a lock, so that one of them makes a
// successor and the others find it.
//
// At every moment a reader finds files that fit one another. An authority is trusted before its key is there.
// An authority in a directory that cannot be written, such as a mounted Secret, signs; whoever writes it
// renews it. So it is with one of which several machines have copies: successors that they made by themselves
// would not trust one another.
//
// A member keeps its key, and its certificate is replaced by one rename; without the key file it gets a new
// key.
#pragma once

#include <string>
#include <vector>

#include "lib/x509/renewal.h"

namespace pgherd {

struct AuthorityFiles {
    // The certificates are in ca.crt beside the key.
    explicit AuthorityFiles(std::string key_file);
    std::string key;
    std::string certificates;
    std::string name = "pgherd";  // of new authorities, with the time behind it
    bool copied = false;          // other machines have it, too
};

struct MemberFiles {
    std::string certificate;
    std::string key;
    std::string authorities;  // that others are verified with; a copy of the authority's file
};

// Both give until when there is nothing to do. They block, and sync what they write. An authority whose key
// has been taken away is left as it is, and signs nothing.
Result<WallTime> tend_authority(const AuthorityFiles& files, const care::Lifetimes& lifetimes, WallTime now);
// Tends the authority first. `names`: DNS names and addresses that others reach the member by; those of its
// former certificate stay.
Result<WallTime> tend_member(const MemberFiles& files, const AuthorityFiles& authority,
                             const std::vector<std::string>& names, const care::Lifetimes& lifetimes,
                             WallTime now);

}  // namespace pgherd
