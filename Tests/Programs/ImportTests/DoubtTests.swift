import Testing

@testable import Import

@Suite("What stops the import of a file")
struct DoubtTests {
    private static let doubtful: [(ImportFile.Format, String, String)] = [
        (.env, "HOST=h\nURL=x://$HOST/a", "URL (line 2): refers to an earlier variable"),
        (.env, "HOST=h\nURL='x://${HOST}/a'", "URL (line 2): refers to an earlier variable"),
        (.env, "URL=postgres://app@$DB_HOST/shop", "URL (line 1): has a $NAME"),
        (.env, "URL=postgres://app@$HOST/shop", "URL (line 1): has a $NAME"),
        (.env, "DIR=\"$HOME/a\"", "DIR (line 1): has a $NAME"),
        (.yaml, "db:\n  password: #hunter", "line 2: YAML reads a word that begins with #"),
        (.yaml, "db:\n  smtp: #4wO8I\n", "line 2: YAML reads a word that begins with #"),
        (.yaml, "a: &a\n  b: &4wO8I\nc: *a", "line 2: YAML reads a word that begins with &"),
        (.properties, "a=1\n#---\nspring.config.activate.on-profile=test\na=2", "a (lines 1 and 4): differs"),
        (.properties, #"a=C:\temp\new"#, "a (line 1): has a backslash"),
        (.properties, #"a=pass\word"#, "a (line 1): has a backslash"),
        (.properties, "db.password=b ", "db.password (line 1): ends with a space"),
        (.json, #"{"shop/": "a"}"#, "shop/: ends with a slash"),
    ]

    private static let ordinary: [(ImportFile.Format, String)] = [
        (
            .env,
            """
            # Django
            SECRET_KEY=django-insecure-x@$a_b1!k$9=$qz
            ADMIN_HASH=$2y$10$N9QO8ULOICKGX2ZMRZOMYE.ijZAgcfl7p92ldGxad68LJZdL17lhWy
            ARGON=$argon2id$v=19$m=65536,t=3,p=4$SALT$HASH
            HTPASSWD=admin:$$apr1$$H6USKKKW$$IGXLP6EWTRSUBKTRQE8WJ
            PASSWORD=Pa$$W0RD_1
            OTHER=$ECRET
            QUOTED='$DB_HOST $PASSWORD'
            SENTRY_DSN=
            STRIPE_KEY=<your key>
            GREETING="Hello {{ name }}"
            log.level=debug # or info
            """
        ),
        (
            .yaml,
            """
            default: &default
              adapter: postgresql #or mysql
              pool: &pool 5
              reconnect: no
              host: #localhost
              password: # none in development
              token: abc #old1
              key: [a, b]
              cert: |
              mode: 0600
            production:
              <<: *default
              password: 123456 #密码
            unused:
            """
        ),
        (
            .properties,
            #"""
            server.port=8080\#u{20}
            server.port=8081
            message=one\ntwo\tthree
            url=jdbc\:h2\:mem\:a
            path=C\:\\temp
            name=J\u00fcrgen
            password=b\\#u{20}
            empty=
            #---
            server.port=8082
            """#
        ),
        (.json, #"{"data": {"a": "b"}, "metadata": {"version": 1}, "none": null, "empty": ""}"#),
    ]

    @Test(arguments: doubtful)
    func `a doubt names its place and cause`(format: ImportFile.Format, text: String, doubt: String) {
        for form in [text, text.replacing("\n", with: "\r\n")] {
            #expect(ReadFile(format, form).doubts.hasPrefix(doubt))
        }
    }

    @Test(arguments: ordinary, [nil, "s"])
    func `an ordinary file is not in doubt`(file: (format: ImportFile.Format, text: String), secret: String?) {
        for form in [file.text, file.text.replacing("\n", with: "\r\n") + "\r\n"] {
            let read = ReadFile(file.format, form, secret: secret)
            #expect(read.error + read.doubts == "" && !read.hasRefusedLines && !read.values.isEmpty)
        }
    }

    @Test(arguments: EnvironmentDialect.allCases)
    func `a dialect settles a reference, unless frameworks fill it in later`(dialect: EnvironmentDialect) {
        #expect(ReadFile(.env, "A=a\nB=${A}", dialect: dialect).doubts.isEmpty == (dialect != .node))
    }

    @Test(arguments: [
        (ImportFile.Format.env, "A=a\nB=$(b)"), (.json, #"{"A": "a", "b c": "d"}"#), (.yaml, "A: a\nB: ENC(b)"),
        (.properties, "A=a\nb[0]=c"),
    ])
    func `a refused line stops the others`(format: ImportFile.Format, text: String) {
        #expect(ReadFile(format, text).hasRefusedLines)
    }

    @Test(arguments: [
        (ImportFile.Format.env, "A=a"), (.json, #"{"A": "a", "b/c": "d"}"#), (.yaml, "A: a"), (.properties, "A=a"),
    ])
    func `a name needs a folder, unless the user chose none`(format: ImportFile.Format, text: String) {
        #expect(ReadFile(format, text, prefix: nil).doubts.hasPrefix("A: would be in no folder"))
        #expect(ReadFile(format, text, prefix: "dev").doubts.hasSuffix("give --prefix dev/."))
        for prefix in ["", "dev/", "old-"] { #expect(ReadFile(format, text, prefix: prefix).doubts == "") }
        #expect(ReadFile(format, text, secret: "s", prefix: nil).doubts == "")
    }

    @Test(arguments: ["helm.sh/release.v1", "kubernetes.io/service-account-token", "bootstrap.kubernetes.io/token"])
    func `waiving a doubt imports none of Kubernetes' own Secrets`(type: String) {
        let own = "kind: Secret\ntype: \(type)\nmetadata: {name: own}\ndata: {a: YQ==}\n"
        let both = own + "---\nkind: Secret\nmetadata: {name: app}\nstringData: {a: '{{ name }}'}"
        #expect(ReadFile(.kubernetes, both).doubts.contains("placeholder"))
        #expect(ReadFile(.kubernetes, both, isForced: true).values == ["app/a": "{{ name }}"])
        #expect(ReadFile(.kubernetes, own).values.isEmpty)
        #expect(ReadFile(.kubernetes, own, isForced: true).values == ["own/a": "a"])
    }

    @Test func `names that have folders need no prefix`() {
        #expect(ReadFile(.json, #"{"a/b": "c"}"#, prefix: nil).doubts == "")
        let manifest = ReadFile(.kubernetes, "kind: Secret\nmetadata: {name: n}\ndata: {a: YQ==}", prefix: nil)
        #expect(manifest.values == ["n/a": "a"] && manifest.doubts == "")
    }
}
