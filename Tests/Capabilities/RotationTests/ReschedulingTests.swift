import Secrets
import State
import Testing

@testable import Rotation

struct ReschedulingTests {
    private let now = Timestamp(millisecondsSince1970: 1_800_000_000_000)

    @Test(
        "only a window that a fast clock has planned is moved",
        arguments: ["rate(4 hours)", "rate(36 hours)", "rate(30 days)", "rate(1000 days)", "cron(0 16 ? * SAT *)"],
        [-600_000, -1, 0, 5, 600_000])
    func window(expression: String, minutesAhead: Int64) {
        var rotation = SecretRotation()
        rotation.settings = RotationSettings(
            function: "f", rules: RotationRules(expression: expression), isEnabled: true)
        for minute in stride(from: Int64(-1), to: 7 * 24 * 60, by: 60) {
            let time = now.adding(milliseconds: minute * 60_000)
            rotation.scheduleNextWindow(after: time.adding(milliseconds: minutesAhead * 60_000))
            let expected = minutesAhead > 5 ? rotation.settings?.schedule?.window(after: time) : rotation.window
            rotation.reschedule(at: time)
            #expect(rotation.window == expected)
        }
    }

    @Test("a retry or a timeout is moved only if it is beyond its limit", arguments: [15, 600_000])
    func retries(minutes: Int64) {
        let due = now.adding(milliseconds: minutes * 60_000)
        var rotation = SecretRotation()
        rotation.beginTest(.random(), by: "f", at: now)
        rotation.run?.phase = .backingOff(until: due)
        rotation.reschedule(at: now)
        #expect(rotation.dueAt(secret: 1) == (minutes > 15 ? now : due))
        #expect((Invocation.correctedDeadline(due, at: now) != nil) == (minutes > 15))
    }
}
