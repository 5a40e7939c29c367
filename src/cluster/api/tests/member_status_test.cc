#include "cluster/api/member_status.h"

#include <gtest/gtest.h>

namespace pgherd::api {
namespace {

TEST(PeerStatus, ReadsAPatroniReplica) {
    auto peer =
        parse_peer_status(
            R"({"state":"running","postmaster_start_time":"2026-01-01 00:00:00.000001+00:00","role":"replica","server_version":150020,)"
            R"("xlog":{"received_location":67109248,"replayed_location":67109000,"replayed_timestamp":null,"paused":false},"timeline":3,)"
            R"("replication_state":"streaming","dcs_last_seen":1767225600,"tags":{"failover_priority":2},)"
            R"("database_system_identifier":"7123456789012345678","patroni":{"version":"4.1.4","scope":"c1","name":"b"}})")
            .value();
    EXPECT_EQ(peer.state, MemberState::running);
    EXPECT_EQ(peer.role, Role::replica);
    EXPECT_TRUE(peer.in_recovery);
    EXPECT_EQ(peer.position, (WalPosition{{3}, {67109248}}));
    EXPECT_EQ(peer.failover_priority, 2);
    EXPECT_FALSE(peer.nofailover);
    EXPECT_EQ(peer.from, (PeerIdentity{MemberName("b"), "c1", SystemId(7123456789012345678u)}));
}

TEST(PeerStatus, KnowsAPrimaryByItsLocation) {
    auto peer =
        parse_peer_status(R"({"role":"replica","wal":{"location":5},"watchdog_failed":true,"pause":true})")
            .value();
    EXPECT_FALSE(peer.in_recovery);
    EXPECT_EQ(peer.position, (WalPosition{{0}, {5}}));
    EXPECT_TRUE(peer.watchdog_failed);
    EXPECT_TRUE(peer.pause);
    EXPECT_FALSE(parse_peer_status(R"({"role":"master","xlog":{}})").value().in_recovery);
}

TEST(PeerStatus, SaysWhetherThePeerMayLead) {
    auto peer = parse_peer_status(R"({"xlog":{},"tags":{"nofailover":true,"failover_priority":3}})").value();
    EXPECT_TRUE(peer.nofailover);
    EXPECT_EQ(peer.failover_priority, 0);
}

TEST(PeerStatus, SaysWhetherThePeerHasConfirmedALeader) {
    EXPECT_FALSE(parse_peer_status(R"({"xlog":{}})").value().failsafe_bound);
    EXPECT_TRUE(parse_peer_status(R"({"xlog":{},"failsafe_mode_is_active":true})").value().failsafe_bound);
    EXPECT_TRUE(parse_peer_status(R"({"xlog":{},"failsafe_mode_unknown":true})").value().failsafe_unsure);
}

TEST(PeerStatus, SaysHowMuchRoomThePeerHas) {
    EXPECT_EQ(parse_peer_status(R"({"xlog":{},"room":1048576})").value().room, 1048576u);
    for (auto text : {R"({"xlog":{}})", R"({"xlog":{},"room":-1})", R"({"xlog":{},"room":[]})"})
        EXPECT_EQ(parse_peer_status(text).value().room, std::nullopt) << text;
}

TEST(PeerStatus, CountsAsUnreachableWithoutAPosition) {
    EXPECT_EQ(parse_peer_status(R"({"state":"starting","role":"replica"})").error().code, ErrorCode::invalid);
    for (auto text : {"", "{", "[]", "<html>", "\xff"}) EXPECT_FALSE(parse_peer_status(text)) << text;
    EXPECT_TRUE(parse_peer_status(
        R"({"xlog":{"received_location":-1,"replayed_location":"x"},"timeline":-4,"tags":7,"role":[]})"));
}

TEST(MemberStatus, TellsAServerThatDoesNotAnswerFromOneThatIsStopped) {
    const MemberStatus status = parse_member_status(R"({"state":"unknown","role":"replica"})").value();
    EXPECT_EQ(status.state, MemberState::running);
    EXPECT_FALSE(status.running());
    EXPECT_EQ(to_object(status).at("state"), "unknown");
}

TEST(MemberStatus, IsNotReadFromAnotherProgramsAnswer) {
    for (const char* text : {"{}", "<html>", R"({"error":"bad gateway"})"})
        EXPECT_FALSE(parse_member_status(text)) << text;
}

}  // namespace
}  // namespace pgherd::api
