import ArgumentParser
import CommandLine
import Crypto
import Testing

@testable import conclave

/// The rules of `conclave setup` that need no machine. Tests/Deploy/test_setup.py runs the command.
struct SetupTests {
    private let token = SetupToken(
        details: .init(
            cluster: "c", region: "us-east-1", createdAt: 10_000, settings: ["s3-region": "r", "join": "a:1"]),
        secret: SecretBytes(utf8: "conclave-join-v1.hidden"))

    private func packaged(_ name: String) throws -> String {
        try TextFile.read(#filePath.split(separator: "/").dropLast(4).map { "/\($0)" }.joined() + "/Deploy/" + name)
    }

    @Test func tokenSurvivesWrappingAndEncodings() throws {
        let text = token.text.unwipedString
        let wrapped = "\u{FEFF}  \(text.prefix(40))\r\n  \(text.dropFirst(40)) \r\n"
        let utf16 = Array(wrapped.utf16).withUnsafeBytes { SecretBytes(copying: $0) }
        for form in [token.text, SecretBytes(utf8: wrapped), utf16] {
            let parsed = try SetupToken(text: form)
            #expect(parsed.details == token.details)
            #expect(parsed.secret.unwipedString == token.secret.unwipedString)
        }
    }

    @Test func everyCutOrAlteredTokenIsRefusedWithoutQuotingIt() {
        let text = token.text.unwipedString
        for count in 0..<text.count {
            for damaged in ["\(text.prefix(count))", "\(text.prefix(count))~\(text.dropFirst(count + 1))"] {
                let error = #expect(throws: CommandFailure.self) { try SetupToken(text: SecretBytes(utf8: damaged)) }
                #expect(error?.description.contains("hidden") == false)
            }
        }
    }

    @Test(arguments: [(9_699, false), (9_700, true), (13_599, true), (13_600, false)])
    func tokenIsValidForAnHourOnARightClock(now: Int64, isValid: Bool) {
        #expect(((try? token.checkTime(now: now)) != nil) == isValid)
    }

    @Test func configurationOnlyGrowsAndValuesStayText() throws {
        let wanted = ["listen": "[::]:8443", "snapshot-directory": "/mnt/é #\"\\\naudit: false"]
        for text in [try packaged("conclave.yaml"), "", "data-dir: /d", "data-dir: /d\r\nlog-level: info \r\n"] {
            let old = try ConfigurationFile(text)
            let new = try old.adding(wanted)
            #expect(new.text.hasPrefix(text))
            #expect(new.settings == old.settings.merging(wanted) { $1 })
            #expect(try new.adding(wanted).text == new.text)
        }
    }

    @Test func onlyAnUneditedBlockIsReplaced() throws {
        let first = try ConfigurationFile("").adding(["listen": "a:1", "join": "b:2"])
        #expect(try first.adding(["listen": "a:3"]).settings == ["listen": "a:3"])
        for edited in [first.text.replacing("a:1", with: "a:2"), first.text + "# mine\n"] {
            #expect(throws: CommandFailure.self) { try ConfigurationFile(edited).adding(["listen": "a:3"]) }
            #expect(try ConfigurationFile(edited).adding([:], defaults: ["listen": "a:3"]).text == edited)
        }
    }

    @Test(arguments: ["{data-dir: /d}", "  data-dir: /d\n", "listen:\n", "data-dir: /d\n...\n"])
    func fileThatAppendingWouldBreakIsRefused(text: String) throws {
        let file = try ConfigurationFile(text)
        #expect(throws: CommandFailure.self) { try file.adding(["listen": "a:1"]) }
    }

    @Test func everySettingFlagIsASetting() {
        #expect(Set(SetupSettingFlags.settingNames).subtracting(ServeSettings.names) == [])
    }

    @Test func tokenPassesOnOnlySharedSettings() throws {
        let shared = ["listen": "0.0.0.0:7000", "snapshot-url": "s3://b/p", "join": "a:1"]
        let own = ["peer-listen": "10.0.0.1:1", "data-dir": "/d", "audit": "false", "peer-advertise": "a:1"]
        let requested = try RequestedSettings(
            flags: [:], host: "fd00::2", isIPv6Only: true, inherited: shared.merging(own) { $1 })
        #expect(requested.defaults == shared.merging(["peer-listen": "[::]:8444"]) { $1 })
        #expect(requested.required == ["api-advertise": "[fd00::2]:7000", "peer-advertise": "[fd00::2]:8444"])
    }

    @Test func runnerEnvironmentKeepsEditedValues() throws {
        let text = try packaged("runner.env")
        #expect(try RunnerSetup.environment(text, setting: RunnerSetup.packagedValues) == text)
        let changed = try RunnerSetup.environment(text, setting: ["AWS_REGION": "eu-1"])
        #expect(changed == text.replacing("us-east-1", with: "eu-1"))
        #expect(throws: CommandFailure.self) { try RunnerSetup.environment(changed, setting: ["AWS_REGION": "eu-2"]) }
    }

    @Test func directoryStaysTextInTheDropIn() throws {
        let location = BackupLocation("/usr/share/x", shares: ["/usr/share"])
        #expect(try BackupDropIn.text(for: location).hasSuffix("\n[Service]\nReadWritePaths=\"-/usr\"\n"))
        #expect(try BackupDropIn.writeRule(for: "/a b%h") == "ReadWritePaths=\"-/a b%%h\"\n")
        for path in ["/a\nUser=root", "/a\" /etc", "/a\\"] {
            #expect(throws: CommandFailure.self) { try BackupDropIn.writeRule(for: path) }
        }
    }

    @Test(arguments: [
        ("/usr/share", "/usr/share", "/usr"), ("/usr/share/deep/er", "/usr/share", "/usr"), ("/usr/share", "/usr", "/"),
        ("/usr/share/not-mounted", "", "/usr"), ("/usr/share", "", "/usr"), ("/absent/backups", "", "/"),
        ("/usr/./lib/../share/x", "/usr/share", "/usr"), ("/proc/self/root/usr/share/x", "/usr/share", "/usr"),
    ])
    func dropInOpensOnlyTheDirectoryAboveTheShare(directory: String, share: String, parent: String) throws {
        let location = BackupLocation(directory, shares: [share])
        #expect(location.localParent == parent)
        let text = try BackupDropIn.text(for: location)
        #expect(text.hasSuffix(parent == "/" ? "ProtectSystem=full\n" : "ReadWritePaths=\"-\(parent)\"\n"))
    }

    @Test func mountPointsAreUnescaped() {
        let table = "1 0 8:1 / / rw - ext4 /dev/a rw\n2 1 0:5 / /mnt/my\\040share rw shared:1 - nfs s:/x rw\n"
        #expect(BackupLocation.mountPoints(in: table) == ["/", "/mnt/my share"])
    }

    @Test(arguments: [(100, 64), (3_072, 512), (8_192, 1_024), (102_400, 10_240), (4 << 20, 65_536)])
    func auditTrailGrowsWithTheDisk(freeMiB: Int, trailMiB: Int) throws {
        var requested = try RequestedSettings(flags: [:], host: nil)
        requested.sizeAuditTrail(freeByteCount: freeMiB << 20)
        #expect(requested.defaults["audit-keep-bytes"] == "\(trailMiB << 20)")
    }

    @Test(arguments: [
        "--create --token-file=t", "--join --region=r", "--runner --snapshot-url=u", "--join --share-count=3",
        "--create --at=latest", "--join --shares", "--restore --region=r",
    ])
    func optionOfAnotherRoleIsRefused(line: String) throws {
        let command = try SetupCommand.parse(line.split(separator: " ").map(String.init))
        #expect(throws: ValidationError.self) { try command.refuseUnusedOptions(for: command.role) }
    }
}
