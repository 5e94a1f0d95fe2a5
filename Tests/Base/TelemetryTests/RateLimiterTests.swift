import Telemetry
import Testing

@Test("allows one line per second of each kind, and reports how many were suppressed")
func rateLimiter() {
    var lines = RateLimiter()
    let start: UInt64 = 1_000_000_000
    let second: UInt64 = 1_000_000_000
    #expect(lines.admit("a", now: start) == 0)
    #expect(lines.admit("b", now: start) == 0)
    #expect(lines.admit("a", now: start + second / 2) == nil)
    #expect(lines.admit("a", now: start + second - 1) == nil)
    #expect(lines.admit("a", now: start + second) == 2)
    #expect(lines.admit("a", now: start + 3 * second) == 0)
}
