import Encodings
import Testing

struct UTCTimeTests {
    @Test(arguments: [
        "2026-10-14T15:21:12Z", "2026-10-14T15:21:12.999Z", "2026-10-14T15:21:12.123456789Z", "2026-10-14t15:21:12z",
        "2026-10-14T15:21:12+00:00", "2026-10-14T17:51:12.5+02:30", "2026-10-14T10:21:12-05:00",
        "2026-10-14T15:21:12+0000", "2026-10-14T10:21:12-0500",
    ])
    func `fractions and offsets are read`(text: String) {
        #expect(UTCTime(rfc3339: text)?.secondsSince1970 == 1_791_991_272)
    }

    @Test(arguments: ["", "2026-10-14", "2026-10-14T15:21:12", "2026-02-30T15:21:12Z", "2026-10-14T15:21:12+24:00"])
    func `an incomplete or impossible time is refused`(text: String) { #expect(UTCTime(rfc3339: text) == nil) }
}
