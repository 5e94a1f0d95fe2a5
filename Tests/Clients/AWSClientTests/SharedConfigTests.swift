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

    @Test("continuation lines, quoted names and [DEFAULT] are read as botocore does")
    func configparserSyntax() {
        let config = SharedConfig(
            "[profile 'a  b']\ncredential_process = tool\n# c\n  --user r\nk = 1\n[DEFAULT]\nk = 2\nrole_arn = r")
        let settings = SectionSettings("profile a  b", in: config)
        #expect(settings?.values == ["credential_process": "tool\n--user r", "k": "1", "role_arn": "r"])
        #expect(settings?.problems.isEmpty == true)
        #expect(config.values(in: "default") == nil)
    }

    private static let faults: [(String, Bool)] = [
        ("role_arn = r\n[profile p]", true), ("region = r\n role_arn = r", true), ("credential_process =\n tool", true),
        ("credential_process tool", true), ("role_arn = r\n[profile p]\nrole_arn = r", false), ("k = 1\nK = 2", false),
        ("output = json\n role_arn = r", false), ("stray", false), ("s3 =\n stray", false), ("[ profile p ]", false),
    ]

    @Test("faulty syntax is reported, and is fatal if it loses an identity", arguments: faults)
    func problems(text: String, isFatal: Bool) {
        let config = SharedConfig("[default]\n[profile p]\n" + text)
        #expect(SectionSettings("profile p", in: config)?.problems.map(\.isFatal) == [isFatal])
        #expect(SectionSettings("default", in: config)?.problems.isEmpty == true)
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
