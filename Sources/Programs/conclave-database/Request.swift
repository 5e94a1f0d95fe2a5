internal import FoundationEssentials

/// The request that the runner writes to standard input.
struct Request: Decodable {
    enum UserMode: String, Decodable { case single, alternating, personal }
    /// The step to run: setSecret, testSecret, a dry run (`check`), or only a `login` with AWSCURRENT.
    /// `revoke` only ends the access of a personal user.
    enum Action: String, Decodable { case set, test, check, login, revoke }

    let engine: Engine
    let users: UserMode
    let action: Action
    /// The values of the secret's AWSCURRENT, AWSPENDING and AWSPREVIOUS versions.
    private(set) var current: DatabaseSecret
    private(set) var pending: DatabaseSecret?
    private(set) var previous: DatabaseSecret?
    /// The values of abandoned rotations, whose password the database may have.
    let abandoned: [DatabaseSecret]?
    /// Whether a dry run is for a secret that has no rotation function yet.
    let isFirstRotation: Bool?
    /// The value of the secret that the function or `masterarn` names.
    private(set) var administrator: DatabaseSecret?
    /// How the application's login is stored: `json`, `url`, `members` or `password`. Nil if the function names no shape.
    let shape: String?
    /// How the administrator's login is stored: `json` or `url`.
    let administratorShape: String?
    /// Nil if the application's client has nothing to fill in.
    let clientDefaults: ClientDefaults?
    /// For a personal user: the secret's account and name, and the role of which the user is a member.
    let owner: String?
    let role: String?
    /// For Valkey: the secret's newest versions, whose passwords a rotation may remove.
    let versions: [DatabaseSecret]?

    init(json: Data) throws(Failure) {
        // Discard the decoder's error, which may quote the input.
        guard let request = try? JSONDecoder().decode(Request.self, from: json) else {
            throw Failure(.request, "it must be a JSON object with engine, users, action and current")
        }
        self = request
        let format: LoginFormat = shape == nil ? .json : shape == "json" ? .jsonWithOptions : .inPlace
        current.format = format
        pending?.format = format
        previous?.format = format
        if administratorShape == "url" { administrator?.format = .administratorURL }
    }

    /// How messages refer to the administrator's secret.
    var administratorName: String { "the administrator's secret" + (shape == nil ? #" ("masterarn")"# : "") }
}

enum Engine: String, Decodable {
    case postgresql, mysql, valkey

    /// The accepted values of a secret's `engine` member.
    var acceptedNames: [String] {
        switch self {
        case .postgresql: ["postgres", "postgresql", "aurora-postgresql", "redshift"]
        case .mysql: ["mysql", "mariadb", "aurora-mysql"]
        case .valkey: ["valkey", "redis"]
        }
    }

    var defaultPort: UInt16 {
        switch self {
        case .postgresql: 5432
        case .mysql: 3306
        case .valkey: 6379
        }
    }
}

/// The JSON of one secret version. It is not validated on decoding, since an unusable previous version must not block a
/// rotation.
struct DatabaseSecret: Decodable {
    enum Member: Decodable {
        case text(String), number(Int), flag(Bool), other

        init(from decoder: any Decoder) {
            self =
                (try? .text(String(from: decoder))) ?? (try? .flag(Bool(from: decoder)))
                ?? (try? .number(Int(from: decoder))) ?? .other
        }
    }

    /// The JSON members, except null ones.
    var members: [String: Member]
    var format = LoginFormat.json

    /// Redshift uses PostgreSQL's protocol, so the PostgreSQL rotation functions handle it.
    var isRedshift: Bool { if case .text("redshift") = members["engine"] { true } else { false } }

    init(from decoder: any Decoder) {
        members = (try? [String: Member?](from: decoder))?.compactMapValues { $0 } ?? [:]
    }
}
