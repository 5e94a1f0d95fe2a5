import ByteCodec
import Notifications
import SignIn
import Testing

@testable import AccessGrants
@testable import Apply

/// No file gives back what somebody has taken from sign-in, the providers or the receivers by hand.
struct AppliedSettingsTests {
    private static func section(_ key: String) -> String {
        ModelCluster.signInSection.replacing("mfa-amr: otp", with: key)
    }

    private var cluster: ModelCluster

    init() throws { cluster = try ModelCluster() }

    private mutating func enableByHand(_ section: String) throws {
        cluster.node.signIn = try ApplyFile("name: a\n" + section, path: "f").signIn
    }

    @Test(arguments: [
        ("mfa-amr: [otp, pwd]", "mfa-amr: otp"), ("mfa-acr: [a, b]", "mfa-acr: a"), ("scope: [a, b]", "scope: a"),
        ("userinfo: true", "userinfo: false"), ("session-limit: 8h", "session-limit: 1h"),
        ("groups-claim: a", "groups-claim: b"), ("name-claim: a", "name-claim: b"),
    ])
    mutating func `narrowed sign-in is drift until the file agrees`(declared: String, left: String) throws {
        try cluster.apply(Self.section(declared))
        try enableByHand(Self.section(left))
        for _ in 0..<2 {
            let plan = try cluster.apply(Self.section(declared))
            #expect(plan.actions == [] && plan.unappliedSettingCount == 1)
        }
        #expect(try !cluster.apply(Self.section(left)).hasDifferences)
        #expect(try cluster.apply(Self.section(declared)).actions == [.change])
    }

    @Test mutating func `a laxer setting is changed back, and the file may add what nobody took`() throws {
        try enableByHand(Self.section("mfa-amr: [otp, pwd], session-limit: 24h"))
        #expect(try cluster.apply(ModelCluster.signInSection).actions == [.change])
        try enableByHand(Self.section("userinfo: false"))
        #expect(try cluster.apply(Self.section("mfa-amr: hwk")).actions == [.change])
    }

    @Test(arguments: [true, false]) mutating func `stopped sign-in stays stopped`(isDisabled: Bool) throws {
        cluster.node.providers = []
        if isDisabled { cluster.node.signIn = nil }
        let plan = try cluster.apply(Self.section("session-limit: 1h"))
        #expect(plan.actions == [] && plan.unappliedSettingCount == 1)
    }

    @Test mutating func `a removed provider waits until every file has dropped it`() throws {
        let text = #"providers: [{issuer: "https://ci.example"}]"#
        cluster.node.applied?.providers["main"] = ["ci.example"]
        for name in ["main", "renamed"] {
            #expect(try cluster.apply(text, name: name).unappliedSettingCount == 1)
            try cluster.apply(text, name: "renamed")
            try cluster.apply("providers: []")
        }
        try cluster.apply("providers: []", name: "renamed")
        #expect(try cluster.plan(text).actions == [.add])
    }

    /// A new section must join this table. A schedule gives nobody access and sends nothing out, so it is restored.
    @Test(arguments: ApplyFile.sections) mutating func `which sections a hand can narrow`(section: String) throws {
        let table: [String: (text: String, staysRemoved: Bool)] = [
            "grants": ("grants: [{team: ops, read: a}]", true), "sign-in": (ModelCluster.signInSection, true),
            "providers": (#"providers: [{issuer: "https://ci.example"}]"#, true),
            "receivers": ("receivers: [{name: ops, kind: slack}]", true),
            "snapshot-schedule": ("snapshot-schedule: {every: 6h}", false),
        ]
        let (text, staysRemoved) = try #require(table[section])
        if section == "grants" {
            try cluster.apply(text)
            try cluster.replaceByHand("team: ops, read: a", with: nil)
        } else {
            cluster.record(try cluster.plan(text).updates)
            cluster.node = NodeState(applied: cluster.node.applied)
            if section != "sign-in" { cluster.node.applied?.signIn = [:] }
        }
        let plan = try cluster.plan(text)
        #expect(plan.actions == (staysRemoved ? [] : [.add]) && plan.remarks.unappliedCount == (staysRemoved ? 1 : 0))
    }

    @Test mutating func `disabled sign-in waits until every file has dropped it`() throws {
        cluster.node.signIn = nil
        #expect(try cluster.apply("grants: []", name: "unrelated").actions == [])
        #expect(try cluster.apply(ModelCluster.signInSection, name: "renamed").unappliedSettingCount == 1)
        let plan = try cluster.apply("grants: []")
        #expect(plan.actions == [.forget] && !plan.hasDifferences)
        #expect(try cluster.plan(ModelCluster.signInSection).unappliedSettingCount == 1)
        try cluster.apply("grants: []", name: "renamed")
        #expect(try cluster.apply(ModelCluster.signInSection).actions == [.add])
    }

    @Test mutating func `another file's change of sign-in is none by hand`() throws {
        try cluster.apply(Self.section("session-limit: 8h"))
        for limit in ["1h", "8h"] {
            #expect(try cluster.apply(Self.section("session-limit: \(limit)"), name: "other").actions == [.change])
        }
    }

    @Test mutating func `an interrupted replacement of a receiver is no removal by hand`() throws {
        let text = "receivers: [{name: ops, kind: teams}]"
        cluster.node.receivers = [
            Managed(item: .init(name: "ops", kind: .slack, caCertificates: nil), managedBy: ["main"])
        ]
        cluster.node.applied?.receivers["main"] = ["ops"]
        let plan = try cluster.plan(text)
        #expect(plan.updates.contains(.receivers(names: ["ops"], file: "main")))
        cluster.record([try #require(plan.updateBeforeReplacement)])
        cluster.node.receivers = []
        #expect(try cluster.plan(text).actions == [.add])
    }

    @Test func `the stored bytes are fixed`() throws {
        var bytes: [UInt8] = []
        try AppliedSettings.Update.providers(names: [], file: "f").command().write(to: &bytes)
        #expect(bytes == [59, 11] + Array("providers/f".utf8) + [0])
        #expect(AppliedSection(json: "[]").encoded == [1, 2, 0x5B, 0x5D])
    }
}
