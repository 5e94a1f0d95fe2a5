internal import AccessRequests
internal import CommandLine
internal import LMDB
internal import Rotation
internal import Secrets
internal import State

/// What the last rotation of a personal login has to tell those who rely on it.
struct RotationRemark: Codable, Hashable, Sendable {
    let name: String
    /// The cause and the remedy if open sessions may remain; otherwise nil.
    let sessionsMayRemain: String?
    /// The other notes of the rotation's steps.
    let notes: [String]

    /// Logins with the same remark share a sentence.
    static func sentences(_ remarks: some Sequence<Self>) -> [String] {
        func sentences(_ opening: String, _ texts: (Self) -> [String]) -> [String] {
            let names = Dictionary(grouping: remarks.flatMap { remark in texts(remark).map { ($0, remark.name) } }) {
                $0.0
            }
            return names.map { text, pairs in
                "\(opening) \(Set(pairs.map(\.1)).sorted().joined(separator: ", ")): \(text.asOneLine)."
            }.sorted()
        }
        return sentences("\(AccessRequestRecord.remainingSessionsPhrase) for") {
            $0.sessionsMayRemain.map { [$0] } ?? []
        }
            + sentences("Note on", \.notes)
    }
}

extension ExposureQueries {
    /// Returns nil if the last rotation has proved that no session is left, and has no note.
    func rotationRemark(on arn: String) throws -> RotationRemark? {
        try store.environment.read { txn in
            guard let key = secretKey(of: arn), let record = try store.secrets.record(key, in: txn),
                let rotation = try store.rotations.rotation(of: record.number, in: txn)
            else { return nil }
            let (reason, notes) = (rotation.remainingSessionsReason, rotation.lastRotationNotes)
            guard reason != nil || !notes.isEmpty else { return nil }
            return RotationRemark(name: key.name.rawValue, sessionsMayRemain: reason, notes: notes)
        }
    }
}
