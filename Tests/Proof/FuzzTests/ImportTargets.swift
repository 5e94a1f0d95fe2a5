import CommandLine
import Crypto

@testable import Import

/// Fuzz targets for the files of `conclave import`, other than `.env`.
extension FuzzTarget {
    private static let propertiesText =
        "# a\r\n! b\na.b = c\\!\\\r\n  d\ne\\=f:\\u00e4\\uD83D\\uDE00\\t\rg h\\\\\ni\na.b=\\"
    private static let yamlText =
        "a: &a {b: no, c: [010, ~]}\nd:\n  <<: [*a]\n  b: |\n    e\nf: !!binary /w==\ng: !!str\n"
    private static let manifests = [
        "kind: Secret\nmetadata: {name: a, namespace: b}\ndata: {c: /w==}\nstringData: {d: e}\n---\nkind: Pod\n",
        #"{"apiVersion":"v1","kind":"SecretList","items":[{"metadata":{"name":"a"},"data":{"b":"Yw==","d":null}}]}"#,
    ]

    static let properties = FuzzTarget("properties", texts: [propertiesText]) { input in
        let content = SecretBytes(copying: input.span.bytes)
        let decoded = try? TextEncoding.decode(content)
        guard let text = decoded ?? PropertiesReader.utf8(fromLatin1: content) else { return false }
        precondition(text.isUTF8, "the conversion must yield UTF-8")
        var doubts = Doubts()
        return (try? PropertiesReader.read(text, doubts: &doubts)) != nil
    }

    static let yamlSecrets = FuzzTarget("yaml-secrets", texts: [yamlText]) { input in
        let reader = FileReader(fileGuard: FileGuard(path: "-", format: .yaml), skipsPlaceholders: true)
        return (try? reader.yaml(SecretBytes(copying: input.span.bytes)))?.isEmpty == false
    }

    static let kubernetesSecrets = FuzzTarget("kubernetes-secrets", texts: manifests) { input in
        var doubts = Doubts()
        return (try? KubernetesSecrets().read(SecretBytes(copying: input.span.bytes), doubts: &doubts)) != nil
    }

    /// Counts an input as accepted if some guard recognises it.
    static let importGuards = FuzzTarget(
        "import-guards",
        texts: [
            yamlText, manifests[1], "\"Key\";value\na;b\n", "a.b=c\\! #d\nE=op://f\n", "<p><entry key=\"a\">${b:c}",
            #"{"A":{"computed":"b","note":""}}"#, #"{"Parameters":[{"Name":"a","Value":"b"}]}"#,
        ]
    ) { input in
        let text = SecretBytes(copying: input.span.bytes)
        let entries = EnvironmentReader.read(text)
        let refusing = ImportFile.Format.allCases.filter { format in
            let fileGuard = FileGuard(path: "-", format: format)
            try? fileGuard.checkIsNotProperties(text, entries: entries)
            try? fileGuard.checkReferences(in: entries.map { ImportItem($0, prefix: "", allowsEncrypted: true) })
            return (try? fileGuard.checkFormat(of: text)) == nil
        }
        return !refusing.isEmpty
    }
}
