import ByteCodec
import CommandLine
import Crypto
import FoundationEssentials
import Keyring
import Operator
import Testing

@testable import Notifications
@testable import State
@testable import StateSupport

@Suite("Receivers in the state")
struct NotificationStateTests {
    private let fixture: StoreFixture

    init() throws { fixture = try StoreFixture(schema: Schema([NotificationsCapability.stateDescription])) }

    private func apply(_ command: NotificationCommand) throws -> Outcome { try fixture.apply(Command(command)) }

    private func receiver(_ name: String) -> Receiver {
        var receiver = Receiver(
            name: name, id: Receiver.newID(), kind: .slack, host: "h", caCertificates: nil, addedAt: fixture.now,
            wrappedSecrets: [])
        receiver.wrap(url: "https://h/\(name)", with: fixture.store.keyring)
        return receiver
    }

    @Test func namesAreUniqueAndLimited() throws {
        #expect(try apply(.add(receiver("0"))) == .done)
        #expect(try apply(.add(receiver("0"))) == .failed(.expired))
        for number in 1..<Receiver.countMax { #expect(try apply(.add(receiver("\(number)"))) == .done) }
        #expect(try apply(.add(receiver("more"))) == .failed(.expired))
    }

    @Test func receiverInheritsNothingFromARemovedOne() throws {
        let (old, new) = (receiver("a"), receiver("a"))
        let state = DeliveryState(pendingMessage: Message(timestamp: "T", events: [Event(type: .test)]))
        let save = NotificationCommand.saveDeliveryState(name: "a", id: old.id, json: JSONText.bytes(state))
        for command in [.add(old), save] { #expect(try apply(command) == .done) }
        #expect(try old.deliveryState(in: fixture.store) == state)
        for command in [NotificationCommand.remove(name: "a"), .add(new)] { #expect(try apply(command) == .done) }
        #expect(try apply(save) == .failed(.expired))
        #expect(try new.deliveryState(in: fixture.store) == DeliveryState())
    }

    @Test func keyRotationRewrapsEveryURLIncludingALateOne() throws {
        let path = FileManager.default.temporaryDirectory.path + "/keyring-" + Receiver.newID()
        defer { try? FileManager.default.removeItem(atPath: path) }
        try fixture.createClusterWithSealedKey()
        let late = receiver("b")
        #expect(try apply(.add(receiver("a"))) == .done)
        try fixture.rekey(keyFile: path) { $0.phase == .rewrapping && $0.sweepCursor == nil }
        #expect(try apply(.add(late)) == .done)
        try fixture.rekey(keyFile: path) { $0.phase == .idle }
        let keyring = fixture.store.keyring
        #expect(keyring.terms == 2...2)
        #expect(
            try fixture.store.rows(Receiver.all).map { try $0.unwrap(with: keyring).url } == [
                "https://h/a", "https://h/b",
            ])
    }

    @Test func commandsHaveAStableEncoding() throws {
        let receiver = Receiver(
            name: "n", id: "i", kind: .teams, host: "h", caCertificates: "c",
            addedAt: Timestamp(millisecondsSince1970: 0), wrappedSecrets: [9])
        let receiverBytes = Array("\u{1}\u{1}n\u{1}i\u{5}teams\u{1}h\u{1}\u{1}c".utf8) + [0, 0, 0, 0, 0, 0, 0, 0, 1, 9]
        var managed = receiver
        managed.managedBy = ["f"]
        var row: [UInt8] = []
        managed.write(to: &row)
        let managedBytes: [UInt8] = [2] + receiverBytes.dropFirst() + [1, 1, 102]
        #expect(row == managedBytes)
        let stored = try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in
            try Receiver(from: &reader)
        }
        #expect(stored == managed)

        let setManagedBy = NotificationCommand.setManagedBy(name: "n", ["f"])
        let cases: [(NotificationCommand, [UInt8])] = [
            (.add(receiver), [45, 1] + receiverBytes), (.remove(name: "n"), [45, 2, 1, 110]),
            (.saveDeliveryState(name: "n", id: "i", json: [7]), [45, 3, 1, 110, 1, 105, 1, 7]),
            (setManagedBy, [45, 4, 1, 110, 1, 1, 102]),
        ]
        for (command, expected) in cases {
            var bytes: [UInt8] = []
            command.write(to: &bytes)
            #expect(bytes == expected)
            let decoded = try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
                try NotificationCommand(tag: Int(try reader.number(UInt8.self)), from: &reader)
            }
            #expect(decoded == command)
        }
    }

    @Test func deliveryStateHasAStableEncoding() throws {
        let json = """
            {"ended_findings":[{"ended_at":1,"key":{"code":"c","subject":"s"}}],"open_findings":[{"code":"c","count":2,\
            "expires":"T","flapping":true,"severity":"warning","subject":"s"}],\
            "pending_message":{"events":[{"type":"test"}],"id":"msg_1","timestamp":"T"},"request_keys":["c1"]}
            """
        #expect(JSONText.line(try JSONText.value(DeliveryState.self, from: SecretBytes(utf8: json))) == json + "\n")
    }
}
