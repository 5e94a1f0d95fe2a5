internal import API
internal import AWSClient
internal import Crypto
internal import JSON
internal import RotationClient
internal import Secrets
internal import State

extension LoginGuard: LoginDescriber {
    /// Names only members of the value, since the caller may have no right to the login's other secrets.
    func describeLogin(in record: SecretRecord, passwordDigest: String?, _ call: Call) throws(APIError)
        -> ClosureOutput?
    {
        guard let login = try call.store.runQuery({ try $0.rotations.ownedLogin(in: record, orSibling: false) }) else {
            return nil
        }
        let shape = login.role == .follower ? LoginShape(form: .url) : login.shape ?? LoginShape(form: .json)
        let alternates = login.function == .postgreSQLAlternatingUsers || login.function == .mySQLAlternatingUsers
        var hadPassword = false
        for version in record.versions.reversed() where passwordDigest != nil && !hadPassword {
            let selector = VersionSelector(id: version.id)
            guard let value = try call.store.runQuery({ try $0.rotations.currentValue(of: record, or: selector) }),
                shape.credentials(in: value).map({ SHA256.hash($0.password.bytes).hex }) == passwordDigest
            else { continue }
            hadPassword = try call.comparableValue(selector, of: record) != nil
        }
        let isAtLimit = passwordDigest != nil && record.versions.count >= StateLimits.versionsPerSecretMax
        return ClosureOutput { [hadPassword] json in
            json.member("Form", shape.form.rawValue)
            if shape.form != .password { json.member("Sources", shape.sources.description) }
            json.member("Alternates", alternates)
            if hadPassword { json.member("HadPassword", true) }
            if isAtLimit { json.member("AtVersionLimit", true) }
        }
    }
}
