import Encodings
import Testing

@Suite("Typo suggestions")
struct SpellingTests {
    @Test(arguments: [
        ("", "abc", 3), ("secret", "SECRET", 0), ("secrte", "secret", 1), ("scret", "secret", 1),
        ("kitten", "sitting", 3),
    ])
    func distance(one: String, other: String, edits: Int) {
        #expect(Spelling.distance(one, other) == edits)
        #expect(Spelling.distance(other, one) == edits)
    }

    @Test("the nearest candidates are suggested, and a short word allows fewer errors")
    func nearest() {
        #expect(Spelling.nearest(to: "het", among: ["set", "get", "edit", "get"]) == ["get", "set"])
        #expect(Spelling.nearest(to: "prod/bd", among: ["prod/db", "prod/api"]) == ["prod/db"])
        #expect(Spelling.nearest(to: "xy", among: ["db"]) == [])
    }
}
