import AWSClient
import Crypto
import Import
import SeededRandom
import State
import Testing

@testable import Everyday
@testable import Exposure
@testable import SecretReader

/// Wraps passwords in everything that Conclave writes, and checks that `find-value` and offboard recognize them.
struct EncodedPasswordTests {
    enum Encoding: Sendable {
        case filter(TemplateFilter)
        case export(ExportFile.Format, EnvironmentDialect?)

        static let all: [Encoding] =
            TemplateFilter.allCases.filter { $0 != .raw }.map(filter)
            + ExportFile.Format.allCases.map { export($0, nil) }
            + EnvironmentDialect.allCases.map { export(.env, $0) }

        var isUnquotedSetting: Bool {
            switch self {
            case .export(.properties, _), .export(_, .sops), .export(_, .raw): true
            default: false
            }
        }

        /// - Returns: Nil if the format cannot hold the text.
        func encode(_ text: String) -> String? {
            let value = FetchedSecretValue(isText: true, bytes: SecretBytes(utf8: text))
            let encoded: SecretBytes? =
                switch self {
                case .filter(let filter): try? filter.apply(to: value.bytes)
                case .export(let format, let dialect):
                    try? ExportWriter(format: format, dialect: dialect).text(of: [
                        .init(name: "SHOP_LOGIN", value: value)
                    ])
                }
            return encoded?.unwipedString
        }
    }

    private static let surroundings = [
        "$P", "Bearer $P", "API_KEY=$P", "$U:$P", "$U:$P@tcp($H:3306)/shopping", "Server=$H;User Id=$U;Pwd=$P",
        "AccountKey=$P;Timeout=5", "https://$P@$H/1", "postgresql://$U:$P@$H:5432/shopping?sslmode=verify-full",
        "# The shop's login\nDB_HOST=$H\nDB_PASSWORD=$P\n", "database:\n  host: $H\n  password: $P\n",
        "<login><host>$H</host><password>$P</password></login>",
    ]
    /// Each format escapes some of these, and some look like escapes themselves.
    private static let specials: [Substring] =
        #"& < > " ' '' \. \\. / + = : # ! ; , @ ? $ %41 &amp; -- ä 😀"#.split(separator: " ") + [" "]

    private func password(_ random: inout SplitMix) -> String {
        let alphabet = Array("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789")
        return (0..<Int.random(in: 3...6, using: &random)).map { index in
            (index == 0 ? "" : String(random.pick(Self.specials))) + (0..<5).map { _ in random.pick(alphabet) }
        }.joined()
    }

    /// Returns a function that puts a password into random surroundings, and encodes the result up to three times.
    private func wrapper(with encoding: Encoding, _ random: inout SplitMix) -> (String) -> String {
        var text = random.pick(Self.surroundings).replacing(
            "$U", with: random.pick(["ci", "app", "shop", "deployment"])
        )
        .replacing("$H", with: "db\(Int.random(in: 1...200, using: &random)).internal.example.org")
        let others = (0..<Int.random(in: 0...2, using: &random)).map { _ in random.pick(Encoding.all) }
        let encodings = (others + [encoding]).shuffled(using: &random)
        // Directly after `NAME=`, a comment may be a password, so offboard rightly lists it.
        if encodings.contains(where: \.isUnquotedSetting) { text.trimPrefix("# The shop's login\n") }
        return { password in encodings.reduce(text.replacing("$P", with: password)) { $1.encode($0) ?? $0 } }
    }

    private func isFound(_ input: String, in stored: String) -> Bool {
        ValueMatcher(SecretBytes(utf8: input))?.matches(in: SecretBytes(utf8: stored)).isEmpty == false
    }

    /// The person knows the first value. The last is AWSCURRENT, and the one before it AWSPREVIOUS.
    private func isListed(_ values: [String]) -> Bool {
        let time = Timestamp(millisecondsSince1970: 0)
        let versions = values.enumerated().map { index, value in
            ValueHistory.Version(
                id: "\(index)", createdAt: time, labels: index == values.count - 2 ? ["AWSPREVIOUS"] : [],
                isCurrent: index == values.count - 1, value: SecretBytes(utf8: value))
        }
        let history = ValueHistory(arn: "arn", account: .nobody, name: "name", versions: versions)
        return ExposedValue(AccessedVersions(versionIDs: ["0"], lastAccessedAt: time), of: history) != nil
    }

    @Test(arguments: sampled(1...40))
    func passwordIsNamedUntilItIsReplaced(seed: UInt64) {
        var random = SplitMix(seed: seed)
        for encoding in Encoding.all {
            let (old, new) = (password(&random), password(&random))
            let wrap = wrapper(with: encoding, &random)
            let (known, rotated) = (wrap(old), wrap(new))
            let edited = wrapper(with: random.pick(Encoding.all), &random)(old)
            #expect(isFound(old, in: known))
            #expect(isFound(old, in: edited))
            #expect(isListed([known, edited]))
            #expect(!isFound(old, in: rotated))
            #expect(!isListed([known, rotated]))
        }
    }

    @Test(arguments: Encoding.all)
    func everySpecialCharacterIsFoundInBothDirections(encoding: Encoding) {
        for special in Self.specials + ["\n", "\r\n", "\t", "\u{1}", "\u{2028}", #"\n"#, #"'"`$$\"#, "\\\n", "'${a}"] {
            let password = "first\(special)second"
            guard let encoded = encoding.encode(password) else { continue }
            #expect(isFound(password, in: encoded))
            #expect(isFound(encoded, in: password))
        }
    }

    @Test(arguments: BuiltInFunction.allCases)
    func nothingIsListedAfterTheLastRotation(by function: BuiltInFunction) {
        var random = SplitMix(seed: 1)
        func login(_ engine: String, _ user: String = "shop_service") -> String {
            """
            {"engine": "\(engine)", "host": "shop.c9akciq32x7b.example.org", "port": 54321, "dbname": "shopping", \
            "username": "\(user)", "password": \(Encoding.filter(.json).encode(password(&random)) ?? ""), \
            "masterarn": "arn:aws:secretsmanager:us-east-1:123456789012:secret:admin-a1B2c3", "ssl": true, \
            "servers": ["cache-1.example.org:6379", "cache-2.example.org:6379"], "password_encryption": "scram-sha-256"}
            """
        }
        let values: [String] =
            switch function {
            case .generated, .url: [password(&random), password(&random)]
            case .postgreSQLSingleUser, .postgreSQLPersonalUser: [login("postgres"), login("postgres")]
            case .mySQLSingleUser, .mySQLPersonalUser: [login("mysql"), login("mysql")]
            case .postgreSQLAlternatingUsers:
                [login("postgres"), login("postgres", "shop_service_clone"), login("postgres")]
            case .mySQLAlternatingUsers: [login("mysql"), login("mysql", "shop_service_clone"), login("mysql")]
            case .valkey: [login("valkey"), login("valkey"), login("valkey")]
            }
        #expect(isListed(values.dropLast()))
        #expect(!isListed(values))
    }
}

extension SplitMix {
    fileprivate mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[Int.random(in: elements.indices, using: &self)]
    }
}
