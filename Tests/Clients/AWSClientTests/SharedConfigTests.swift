import Testing

@testable import AWSClient

@Suite("AWS's configuration file")
struct SharedConfigTests {
    @Test("nested settings and comments are not settings of the profile")
    func reading() {
        let config = SharedConfig(
            "stray = 1\n[profile \"a\"] # x\nRegion: r\ns3 =\n  endpoint_url = x\n\n  # y\n  [b]\n# z = 1\n[profile default]\nk=v"
        )
        #expect(config.values(in: "profile a") == ["region": "r", "s3": ""])
        #expect(config.values(in: "default") == ["k": "v"])
        #expect(config.values(in: "b") == nil)
        #expect(config.nestedValues(of: "s3", in: "profile a") == ["endpoint_url": "x"])
    }

    @Test(
        "an edit changes one setting",
        arguments: [
            ("", "[s]\nk = v\n"), ("[t]\nk=1", "[t]\nk=1\n\n[s]\nk = v\n"), ("[s]\nK=v\n", "[s]\nK=v\n"),
            ("[s]\r\nk=1\r\n  more\r\nl=2\r\n", "[s]\r\nk = v\r\nl=2\r\n"),
            ("[s]\nn =\n  k = 1\n\n# t\n[t]\n", "[s]\nn =\n  k = 1\nk = v\n\n# t\n[t]\n"),
            ("[s]\n  [t]\n  l=2\n", "[s]\n  k = v\n  [t]\n  l=2\n"),
        ])
    func editing(before: String, after: String) {
        var config = SharedConfig(before)
        config.set("k", to: "v", in: "s")
        #expect(config.text == after)
        #expect(config.values(in: "s")?["k"] == "v")
    }
}
