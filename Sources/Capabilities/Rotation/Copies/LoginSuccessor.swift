package import API
internal import AWSClient
internal import LMDB
internal import Policies
internal import RotationClient
package import Secrets
internal import State

/// Finds the rotation that has taken a login over, as a former follower does after its owner's deletion. It compares
/// bindings, since the two secrets may no longer share a password.
extension RotationQueries {
    /// Returns another secret that is bound to the login of `record`, and either rotates while `record` does not, or
    /// has set the password since `record` last did and so has locked it out. May scan the account's secrets.
    ///
    /// - Parameter planned: A binding to use in place of the stored one.
    /// - Parameter shape: A shape to use in place of that of the secret's function.
    func successor(
        of record: SecretRecord, planned: BoundLogin? = nil, shape: LoginShape? = nil, names: SecretNameScanner
    ) throws -> SecretARN? {
        let own = try report(of: record).rotation
        guard own.mayHaveSuccessor, let login = planned ?? own.settings?.boundLogin,
            let shape = try shape ?? rotatingLogin(of: record).shape
        else { return nil }
        let numbers = try rotations(boundTo: login, shape, in: record.account).filter { number, other in
            let hasSetPassword = other.lastRotatedAt.map { $0 > own.lastRotatedAt ?? .init(millisecondsSince1970: 0) }
            return number != record.number
                && (other.isEnabledOrDormant && !own.isEnabledOrDormant
                    || own.isLockedOut && !other.isLockedOut && hasSetPassword == true)
        }.keys.sorted()
        let arns = try names.arns(of: numbers, in: record.account)
        return try numbers.compactMap { arns[$0] }.first {
            try names.isLivePrimary($0) && !shape.isNotCopy($0.name.rawValue, member: nil)
        }
    }

    /// Includes the addresses that were confirmed for the login's database, where a pooler may add a suffix to the user.
    private func rotations(boundTo login: BoundLogin, _ shape: LoginShape, in account: AccountID) throws -> [UInt64:
        SecretRotation]
    {
        let confirmed = (shape.addresses ?? []).compactMap(LoginServer.init).map {
            BoundLogin(engine: login.engine, server: $0, user: login.user, tls: nil, administrator: nil)
        }
        let places = confirmed.first?.server == login.server ? confirmed : [login]
        return try store.withIndex(BindingGroup.self) { index, txn in
            var found: [UInt64: SecretRotation] = [:]
            for entry in places.flatMap({ index.entries[BindingGroup($0, in: account)] ?? [] }) {
                guard let number = StateKeys.number(decoding: entry.key.span.bytes),
                    let other = try rotation(of: number, in: txn), let bound = other.settings?.boundLogin,
                    bound.user == login.user || bound.server != login.server && bound.namesUser(of: login),
                    try rotatesSharedLogin(other, in: txn)
                else { continue }
                found[number] = other
            }
            return found
        }
    }
}

extension Call {
    /// Says why the secret's rotation must not start, and what to do; nil unless another one has taken its login over.
    package func takeoverRefusal(of record: SecretRecord) throws(APIError) -> Reply<String?> {
        try takeoverRefusal(of: record, planned: nil, shape: nil)
    }

    /// Refuses a built-in function for applications' logins if another rotation has taken the login over.
    func requireOwnLogin(of record: SecretRecord, by function: LambdaFunction) throws(APIError) -> Reply<Void> {
        guard BuiltInFunction(handler: function.content.handler)?.takesLoginShape == true else { return .now(()) }
        let shape = try store.runQuery { try function.loginShape(in: $0) } ?? LoginShape(form: .json)
        return try takeoverRefusal(of: record, planned: nil, shape: shape).map { refusal throws(APIError) in
            if let refusal { throw APIError(.invalidRequest, refusal) }
        }
    }

    func takeoverRefusal(of record: SecretRecord, planned: BoundLogin?, shape: LoginShape?) throws(APIError) -> Reply<
        String?
    > {
        guard try store.runQuery({ try $0.rotations.report(of: record).rotation.mayHaveSuccessor }) else {
            return .now(nil)
        }
        return try readOffloaded(as: .query) { store in
            try store.rotations.successor(
                of: record, planned: planned, shape: shape, names: SecretNameScanner(store: store))
        }.map { successor throws(APIError) in
            guard let successor else { return nil }
            let (name, id) = (record.name.rawValue, successor.description)
            let check = try? services.authorizer.check(.secret(try target(id), id: id), self)
            let isVisible = (try? check?.isAllowed(Action("secretsmanager:DescribeSecret"))) == true
            return
                "\(isVisible ? successor.name.rawValue : "A secret that you may not see") has taken over this login, "
                + "and two rotations would lock each other out. Give \(name) its own database user, or delete it and "
                + "let its application read that secret. A URL in the same folder can follow that secret instead: "
                + "store the current login with 'conclave secret edit \(name) --new-login', and rotate that secret."
        }
    }
}

extension SecretRotation {
    fileprivate var mayHaveSuccessor: Bool { settings?.boundLogin != nil && (!isEnabledOrDormant || isLockedOut) }
}

/// Indexes rotations by the login that they are bound to. Entries have no meaningful timestamp.
private struct BindingGroup: RowGroup {
    let account: AccountID
    let server: String
    /// The user's first word, which neither `_clone` nor a pooler's suffix changes.
    let userPrefix: String

    static var table: TableDescription { .rotations }

    init(_ login: BoundLogin, in account: AccountID) {
        self.account = account
        server = login.server.description
        userPrefix = String(login.user.prefix { $0.isLetter || $0.isNumber })
    }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let rotation = try store.decode(SecretRotation.self, stored: value, at: key.span.bytes)
        guard let login = rotation.settings?.boundLogin, let source = rotation.functionSource else { return [:] }
        return [Self(login, in: source.key.account): Timestamp(millisecondsSince1970: 0)]
    }
}
