internal import Crypto
internal import JSON

/// Another tool's export, recognised by its structure. Read as names and values, it would store that structure.
struct ForeignExport {
    /// Completes "looks like".
    let description: String
    /// The jq program that turns the export into one object of names and values, if it has the values.
    var filter: String?
    /// What to do instead, if there is no filter.
    var advice = ""

    /// - Parameter allowsEncrypted: Whether the user wants to store ciphertext.
    static func recognize(_ root: JSONValue, allowsEncrypted: Bool) -> ForeignExport? {
        if root.has("encrypted", "encKeyValidation_DO_NOT_EDIT") || root.has("encrypted", "passwordProtected", "data") {
            return allowsEncrypted
                ? nil
                : ForeignExport(
                    description: "an encrypted export of Bitwarden",
                    advice: "export it again with 'bw export --format json'")
        }
        let isPulumiStack = root.has("encryptionsalt") || root.has("encryptedkey")
        if !allowsEncrypted, hasPulumiCiphertext(root, isStack: isPulumiStack) {
            return ForeignExport(
                description: "a configuration of Pulumi with encrypted values",
                advice: "import the output of \"pulumi config --show-secrets --json | jq 'map_values(.value)'\" "
                    + "with 'conclave import json - --secret NAME'")
        }
        return aws(root) ?? passwordManager(root) ?? secretStore(root)
    }

    /// Pulumi writes an encrypted value as a mapping whose only key is `secure`.
    ///
    /// - Parameter isStack: Whether the file names Pulumi's key. Otherwise the text must be as long as ciphertext.
    private static func hasPulumiCiphertext(_ value: JSONValue, isStack: Bool) -> Bool {
        switch value {
        case .array(let elements):
            return elements.contains { hasPulumiCiphertext($0, isStack: isStack) }
        case .object(let members):
            guard members.count == 1, case .secret(let text)? = value["secure"] else {
                return members.contains { hasPulumiCiphertext($0.value, isStack: isStack) }
            }
            let hasMarker = text.withUnsafeBytes { $0[...].begins(with: "v1:") || $0[...].begins(with: "AAAB") }
            return hasMarker && (isStack || text.count >= 40)
        default:
            return false
        }
    }

    private static func aws(_ root: JSONValue) -> ForeignExport? {
        let parameters = root["Parameter"].map { [$0] } ?? root.list("Parameters")
        if parameters.allHave("Name", "Value") {
            // Without --with-decryption, a SecureString's value is KMS's ciphertext, and nothing in the file says so.
            guard !parameters.contains(where: { $0["Type"]?.publicText == "SecureString" }) else {
                return ForeignExport(
                    description: "the AWS CLI's output, with SecureStrings that may be encrypted",
                    advice: "copy them with 'conclave import aws --parameters'")
            }
            return ForeignExport(
                description: "the AWS CLI's output of parameters",
                filter: #".Parameters // [.Parameter] | map({(.Name | ltrimstr("/")): .Value}) | add"#)
        }
        if parameters.allHave("Name", "Type") {
            return ForeignExport(
                description: "the AWS CLI's list of parameters",
                advice: "copy them with 'conclave import aws --parameters'")
        }
        let secrets = root["SecretValues"] == nil ? [root] : root.list("SecretValues")
        if secrets.allHave("ARN", "Name", "SecretString") {
            return ForeignExport(
                description: "the AWS CLI's output of secrets",
                filter: ".SecretValues // [.] | map({(.Name): .SecretString}) | add")
        }
        guard secrets.allHave("ARN", "Name", "VersionId") || root.list("SecretList").allHave("ARN", "Name") else {
            return nil
        }
        return ForeignExport(
            description: "the AWS CLI's output of secrets", advice: "copy them with 'conclave import aws'")
    }

    private static func passwordManager(_ root: JSONValue) -> ForeignExport? {
        if root.has("encrypted"), root["items"]?.kind == .array, root.has("folders") || root.has("collections") {
            // Items may share a name, so a part of the id keeps them apart.
            return ForeignExport(
                description: "an export of Bitwarden",
                filter: #".items | map({((.name | gsub("[^A-Za-z0-9_.@]+"; "-")) + "-" + .id[:8]): "#
                    + "((.login // .card // .identity // .sshKey) + {notes, fields})}) | add")
        }
        guard root.has("id", "title", "vault"), root.list("fields").allHave("id", "type") else { return nil }
        return ForeignExport(
            description: "an item of 1Password",
            filter: #"{(.title | gsub("[^A-Za-z0-9_.@]+"; "-")): (.fields | map({"label": .label, value}))}"#)
    }

    private static func secretStore(_ root: JSONValue) -> ForeignExport? {
        let values: [JSONValue] = if case .object(let members) = root { members.map(\.value) } else { [] }
        let elements: [JSONValue] = if case .array(let elements) = root { elements } else { [] }
        if values.allHave("computed", "note") || values.allHave("computed", "raw") {
            return ForeignExport(description: "the output of 'doppler secrets --json'", filter: "map_values(.computed)")
        }
        if values.allHave("sensitive", "type", "value") {
            return ForeignExport(description: "the output of 'terraform output -json'", filter: "map_values(.value)")
        }
        if root.has("request_id", "lease_duration", "data") {
            return ForeignExport(
                description: "a response of Vault", advice: "copy its secrets with 'conclave import vault'")
        }
        if root.has("data"), root["metadata"]?.has("created_time", "version") == true {
            return ForeignExport(description: "the data and metadata of a secret of Vault", filter: ".data")
        }
        if elements.allHave("key", "flags", "value") {
            // Consul lists folders as keys. jq would damage a value that is not text, so that stays in Base64.
            return ForeignExport(
                description: "the output of 'consul kv export', whose values are in Base64",
                filter: #"map(select((.key | endswith("/") | not) or .value != "") | .value |= "#
                    + #"(if (@base64d | @base64) == . then @base64d else {"\#(JSONSecrets.binaryMember)": .} end)) | "#
                    + listFilter("key", "value"))
        }
        if root.has("projects"), root.list("secrets").allHave("id", "key", "value") {
            return ForeignExport(
                description: "an export of Bitwarden Secrets Manager",
                filter: ".secrets | " + listFilter("key", "value"))
        }
        let columns = [("key", "value"), ("secretKey", "secretValue"), ("name", "value"), ("Name", "Value")]
        return columns.first { elements.allHave($0, $1) }.map { name, value in
            ForeignExport(
                description: "a list of '\(name)' and '\(value)', as Infisical and others export it",
                filter: listFilter(name, value))
        }
    }

    /// Fails on a repeated name, of which jq would silently keep the last value.
    private static func listFilter(_ name: String, _ value: String) -> String {
        #"reduce .[] as $s ({}; if has($s.\#(name)) then error("repeated: " + $s.\#(name)) else .[$s.\#(name)] = $s.\#(value) end)"#
    }
}

extension JSONValue {
    /// Whether this is an object with all of these members.
    func has(_ names: String...) -> Bool { names.allSatisfy { self[$0] != nil } }
}

extension [JSONValue] {
    /// Whether there are elements, and each is an object with all of these members.
    fileprivate func allHave(_ names: String...) -> Bool {
        !isEmpty && allSatisfy { element in names.allSatisfy { element[$0] != nil } }
    }
}
