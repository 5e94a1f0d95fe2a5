package import API
internal import State

/// Tells the reader of a value how it holds a database login that rotates.
package protocol LoginDescriber: Component {
    /// Returns the members of the answer's `RotatingLogin`; nil unless the secret holds one.
    ///
    /// - Parameter passwordDigest: The SHA-256 of a password, to look for among the versions that the caller may read.
    func describeLogin(in record: SecretRecord, passwordDigest: String?, _ call: Call) throws(APIError)
        -> ClosureOutput?
}

extension SecretValueOutput {
    /// Returns a value that the caller has read, with its `RotatingLogin`.
    package init(describing value: DecryptedValue, passwordDigest: String? = nil, _ call: Call) throws(APIError) {
        self.init(value)
        let arn = value.stored.arn
        let address = SecretAddress(key: SecretKey(account: arn.account, name: arn.name), suffix: arn.suffix)
        let record = try call.store.runQuery {
            try $0.secrets.record(at: address, withDeprecated: passwordDigest != nil)
        }
        guard let record, let describer = call.services.state.components(of: (any LoginDescriber).self).first else {
            return
        }
        login = try describer.describeLogin(in: record, passwordDigest: passwordDigest, call)
    }
}
