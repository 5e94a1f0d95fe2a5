import CMariaDB
import COpenSSL
import Encodings

/// Statements that contain a password. MySQL redacts passwords in its logs. MariaDB logs statements verbatim, so it is
/// sent the hash instead, unless it needs the plaintext for another plugin or for strength validation.
extension MySQLConnection {
    /// The error codes with which MariaDB rejects a hash. ALTER USER returns the second one for any failure.
    static let hashRejectedCodes = [ER_OPTION_PREVENTS_STATEMENT, ER_CANNOT_USER]

    func definition(of account: String) throws(Failure) -> AccountDefinition {
        AccountDefinition(try run("SHOW CREATE USER \(account)"))
    }

    /// Runs CREATE USER or ALTER USER with an IDENTIFIED clause for `methods`. Every method that stores a password gets
    /// `password`.
    func runWithPassword(
        _ prefix: String, by password: String, methods: [AccountDefinition.AuthenticationMethod], _ suffix: String = ""
    ) throws(Failure) {
        let passwordLiteral = literal(password)
        guard isMariaDB else {
            try run("\(prefix) IDENTIFIED WITH \(literal(methods[0].plugin)) BY \(passwordLiteral) \(suffix)")
            return
        }
        func statement(hash: String?) -> String {
            let clauses = methods.map { method in
                guard method.storesPassword else { return method.clause }
                return
                    "\(method.plugin) USING \((method.plugin == AccountDefinition.AuthenticationMethod.nativePlugin ? hash : nil) ?? "PASSWORD(\(passwordLiteral))")"
            }
            return "\(prefix) IDENTIFIED VIA \(clauses.joined(separator: " OR ")) \(suffix)"
        }
        let hashedStatement = statement(hash: Self.nativeHash(of: password).map(literal))
        let plaintextStatement = statement(hash: nil)
        if hashedStatement != plaintextStatement,
            try rows(hashedStatement, ignoringErrors: Self.hashRejectedCodes) != nil
        {
            return
        }
        try run(plaintextStatement)
    }

    /// The hash that mysql_native_password stores. Nil if OpenSSL forbids SHA-1.
    static func nativeHash(of password: String) -> String? {
        sha1(Array(password.utf8)).flatMap(sha1).map { "*" + Hex.encode($0).uppercased() }
    }

    private static func sha1(_ bytes: [UInt8]) -> [UInt8]? {
        var digest = [UInt8](repeating: 0, count: 20)
        return EVP_Digest(bytes, bytes.count, &digest, nil, EVP_sha1(), nil) == 1 ? digest : nil
    }
}
