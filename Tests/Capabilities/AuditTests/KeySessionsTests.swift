import AuditRecords
import AuditTrail
import Testing

@testable import Audit

@Suite struct KeySessionsTests {
    private static let day: Int64 = 86_400_000
    private let key = "AKIAKEY"

    private func sessions(sinceDay day: Int64) -> KeySessions {
        var period = AuditQuery()
        period.since = day * Self.day
        return KeySessions(of: [key], during: period, viewerAccount: nil)
    }

    private func issue(_ session: String, by caller: String, day: Int64, detail: String? = nil) -> AuditRecord {
        var fields = AuditFields(.write, operation: "AssumeRole", of: "sts")
        fields.add(.accessKey, caller)
        fields.add(.issuedKey, session)
        fields.add(.detail, detail)
        return AuditRecord(fields, at: day * Self.day)
    }

    @Test func `follows a chain that began long before the period`() {
        var sessions = sessions(sinceDay: 100)
        sessions.add(issue("ASIA3", by: "ASIA2", day: 99))
        sessions.add(issue("ASIAOTHER", by: "AKIAOTHER", day: 99))
        let hasTurned = sessions.turnToEarlierRecords()
        #expect(hasTurned && sessions.query.since == .min)
        sessions.add(issue("ASIA1", by: key, day: 10))
        sessions.add(issue("ASIA2", by: "ASIA1", day: 11))
        let hasTurnedAgain = sessions.turnToEarlierRecords()
        var gaps = TrailGaps()
        #expect(!hasTurnedAgain)
        #expect(sessions.sessionKeys(addingTo: &gaps) == ["ASIA3"])
        #expect(!gaps.hasMissingRecords)
    }

    @Test func `stops at the first session whose records name their source`() {
        var sessions = sessions(sinceDay: 100)
        let continues = sessions.add(issue("ASIA1", by: key, day: 100, detail: "sessionSource=\(key)"))
        var gaps = TrailGaps()
        #expect(!continues)
        #expect(sessions.sessionKeys(addingTo: &gaps).isEmpty)
    }

    @Test func `too many sessions are a gap`() {
        var sessions = sessions(sinceDay: 100)
        for number in 0...KeySessions.countMax { sessions.add(issue("ASIA\(number)", by: key, day: 100)) }
        var gaps = TrailGaps()
        #expect(sessions.sessionKeys(addingTo: &gaps).count == KeySessions.countMax)
        #expect(gaps.hasMissingRecords)
    }

    @Test func `lost records are a gap although no session was found, and a note without a start`() {
        var gaps = TrailGaps()
        #expect(sessions(sinceDay: 100).sessionKeys(lackingRecords: true, addingTo: &gaps).isEmpty)
        #expect(gaps.hasMissingRecords)
        var notes = TrailGaps()
        _ = KeySessions(of: [key], during: AuditQuery(), viewerAccount: nil)
            .sessionKeys(lackingRecords: true, addingTo: &notes)
        #expect(!notes.hasMissingRecords && notes.sentences == gaps.sentences)
    }
}
