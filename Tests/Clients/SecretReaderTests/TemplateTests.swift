import Testing

@testable import SecretReader

@testable import CommandLine

/// Returns the template's error or else what `--strict` refuses, with a placeholder for each VALUE.
private func diagnostics(_ text: String, filter: String = "url") -> String {
    do throws(CommandFailure) {
        let template = try Template(text.replacing("VALUE", with: "{{secret:db#p|\(filter)}}"), path: "t")
        return template.risks.map { "Strict: \($0)\n" }.joined()
    } catch { return "Error: " + error.description }
}

/// `test_template_filters.py` gives the accepted positions to real parsers.
@Suite("templates")
struct TemplateTests {
    private static let wrongPositions: [String: [String]] = [
        "shell": [
            "A=\\VALUE", "A=\"$(echo \"VALUE\")\"", "A=\"$(case a in a) echo \"VALUE\";; esac)\"", "A=VALUE\r\n",
            "sh <<'EOF'\nA=\"VALUE\"\nEOF", "# it's\nA='VALUE' # it's", "A=a#\"VALUE\"", "sh -c \"echo \"VALUE\"\"",
            "A=\"a\\\"VALUE\"", "A=$'a\\'VALUE'", "URL=\"postgres://app:VALUE@db\"", "A=\"a\nb VALUE\nc\"", "A=\"VALUE",
            "A=\"${B:-VALUE}\"", "A=\"$(echo case) VALUE\"", "name: Bob's\nrun: |\n  echo \"a\n  VALUE\n  b\"",
        ],
        "yaml": [
            "a: 'VALUE'", "url: postgres://app:VALUE@db", "a: Bearer VALUE", "a: VALUE.example.org", "a: VALUE b",
            "a: b,VALUE", "a: VALUE#b", "a: \"b VALUE\"", "a: 'it''s VALUE'", "a: \"b\n  c: VALUE\n  d\"",
            "a: b\n  VALUE", "a: |\n  VALUE", "a: >-\n  b\n  VALUE", "- --password=VALUE", "a: [b VALUE]", "a: !VALUE",
        ],
        "json": [
            "{\"a\": \"VALUE\"}", "{\"url\": \"postgres://app:VALUE@db\"}", "{\"a\": \"b\\\" VALUE\"}",
            "{\"a\": \"b\"VALUE}", "a = 'b VALUE'", "url: postgres://app:VALUE", "URL=postgres://app:VALUE",
            "a: Bearer VALUE", "- --password=VALUE", "a = VALUE.example.org", "a: |\n  VALUE", "a = `b VALUE`",
        ],
        "json-unquoted": ["\"a\\VALUE\""],
        "properties": ["a=\\VALUE"],
        "xml": ["<a b=VALUE/>"],
    ]

    private static let fragilePositions: [String: [String]] = [
        "shell": [
            "A='aVALUE'", "A=`echo VALUE`", "A=${B:VALUE}", "A=$((VALUE))", "((A = VALUE))", "A[VALUE]=1", "A=$VALUE",
            "cat <<EOF\nA=VALUE\nEOF", "cat <<EOF\n EOF\nVALUE\nEOF", "cat <<VALUE", "ssh host \"app VALUE\"",
            "name: Bob's job\nrun: |\n  cat <<EOF\n  A=VALUE\n  EOF", "name: Bob's\nrun: |\n  echo 'a\n  VALUE\n  b'",
            "name: Bob's job\nrun: echo 'a VALUE b'\nnote: it's", "sudo /bin/bash -e -lc a\\ VALUE",
            "if eval echo VALUE", "run: eval A=VALUE", "a=([VALUE]=1)", "a+=(b\n[1+VALUE]=1)", "[[ VALUE -eq 1 ]]",
            "[[ a && ( 1 -lt VALUE ) ]]", "let a=VALUE",
        ],
        "yaml": ["a: |\n  b = VALUE", "a: b\nc:VALUE"],
        "json": ["a=bVALUE"],
        "json-unquoted": ["a: VALUE", "{\"a\": VALUE}", "a: 'b VALUE'", "# 5\"\na: VALUE", "#!/bin/sh\nA=VALUE"],
        "xml": ["<a><![CDATA[VALUE]]></a>", "<?a b=\"VALUE\"?>", "<!ENTITY a \"VALUE\">"],
    ]

    private static let rightPositions: [String: [String]] = [
        "shell": [
            "note: it's YAML\ncommand: mysql -pVALUE", "<<: *base\ncommand: echo VALUE", "cat <<<VALUE",
            "run: |\n  cat <<EOF\n  a\n  EOF\n  echo VALUE", "sh -c 'app \"$1\"' sh VALUE", "eval a; echo VALUE",
            "eval \"$(app VALUE)\"", "grep -c VALUE", "bash app.sh -c VALUE", "a=(VALUE [1]=VALUE)", "[ VALUE -eq 1 ]",
            "[[ VALUE == a && 1 -eq 1 ]]", "[[ $(app -pVALUE) -eq 1 ]]", "password: VALUE", "web: A=VALUE app -pVALUE",
            "name: Bob's job\nrun: |\n  cat <<EOF\n  a\n  EOF\n  echo VALUE",
        ],
        "yaml": ["password = VALUE", "a: &b\n  VALUE", "a: b\nVALUE: c", "? VALUE\n: VALUE"],
        "json": [
            "password = VALUE # it's", "A=VALUE", "requirepass VALUE", "connect(user='a', password=VALUE);",
            "password: a || VALUE,", "'a' => VALUE,", "key = VALUE.encode()", "a = \"b\" + VALUE", "// it's VALUE",
            "{default_pass, <<VALUE>>}", "config: a.B required username=VALUE password=VALUE;", ": PSK VALUE",
            "users: |\n  VALUE VALUE", "define(\"A\", \"x\".VALUE);", "pw = \"x\"..VALUE", "pw<-VALUE",
        ],
        "json-unquoted": ["a: \"VALUE\"", "a: \"b\\\" VALUE\"", "a = \"\"\"\nVALUE\n\"\"\"", "a: 5\"\nb: \"VALUE\""],
        "json|base64": ["a: \"b VALUE\""],
        "json|raw": ["echo 'a = VALUE'"],
        "raw": ["{\"a\": VALUE}", "x://a:VALUE@b", "#!/bin/sh\napp VALUE"],
        "url": ["#!/bin/sh\napp \"x://a:VALUE@b/VALUE?c=VALUE\"", "{\"a\": \"x://a:VALUE@b\"}"],
    ]

    @Test("a filter that would give a wrong value is rejected with its line", arguments: wrongPositions)
    func wrongPosition(filter: String, texts: [String]) { expect("Error", filter: filter, texts: texts) }

    @Test("a filter that some value would break is refused only by --strict", arguments: fragilePositions)
    func fragilePosition(filter: String, texts: [String]) { expect("Strict", filter: filter, texts: texts) }

    @Test("the name of the template or of its result shows a shell script without #!")
    func scriptByName() throws {
        func isScript(_ path: String, _ result: String? = nil) throws -> Bool {
            try Template("A={{secret:a}}", path: path, resultPath: result).risks.contains { $0.contains("|shell") }
        }
        #expect(try isScript("env.sh.template") && isScript("t", "/run/env.sh"))
        #expect(try !isScript(".env.template") && !isScript("acme.sh.conf", "a.sh/b"))
    }

    private func expect(_ severity: String, filter: String, texts: [String]) {
        for text in texts {
            let line = text.split(separator: "VALUE", omittingEmptySubsequences: false)[0].count { $0 == "\n" } + 1
            #expect(
                diagnostics(text, filter: filter).hasPrefix("\(severity): line \(line) of 't': |\(filter) "), "\(text)")
        }
    }

    @Test("filters work in other formats that share their quoting", arguments: rightPositions)
    func rightPosition(filter: String, texts: [String]) {
        for text in texts { #expect(diagnostics(text, filter: filter).isEmpty, "\(text)") }
    }

    private func refusesVariables(_ text: String, after filters: [TemplateFilter] = []) -> Bool {
        let outline = text.replacing("VALUE", with: "\0").utf8.map { $0 == 0 ? Placement.marker : $0 }
        return Placement.scan(outline[...], for: .shell, after: filters).values.contains { $0.forbidden.contains("$a") }
    }

    private static let expandingPositions: [String] = [
        #"a="b VALUE""#, #"echo Password: "a VALUE""#, #"echo a = "b VALUE""#, #"echo a, "b VALUE""#,
        #"[ "a VALUE" ]"#, #"[ a = "b VALUE" ]"#, #"[[ "a VALUE" == b ]]"#, #"{ "app" "a VALUE"; }"#,
        #": "a VALUE""#, #"f() { app "a VALUE"; }"#, #"if(app "a VALUE")"#, #"<in app a="b VALUE" >out"#,
        #"run: echo "a VALUE""#, #"- A="b VALUE""#, #"web: "app" "a VALUE""#, #"RUN echo "a VALUE""#,
        #"run: "echo \"a VALUE\"""#, #"{"run": "echo 'a VALUE'"}"#, #"{run: echo "a VALUE"}"#,
        "a=(\n\"b VALUE\"\n)", "app a: \\\n \"b VALUE\"", "run: |\n  echo \"a\n  b: VALUE\"",
        "cat <<EOF\na: \"b VALUE\"\nEOF", "name: 5\" disk\nrun: echo \"a VALUE\"", "#!/bin/sh\na: \"b VALUE\"",
        String(repeating: "sh <<'EOF'\n", count: 100) + "VALUE",
    ]

    @Test("a shell's quotes refuse a variable, also if they resemble data", arguments: expandingPositions)
    func expandingPosition(text: String) {
        #expect(refusesVariables(text))
        #expect(diagnostics(text, filter: "shell").contains("|shell "))
    }

    private static let literalPositions: [String] = [
        #"a: "app VALUE" # b"#, #"- "app VALUE""#, #"- a: &b !!str "app VALUE""#, #"a: [sh, -c, "app VALUE"]"#,
        #"a: {b: my job, c: "app VALUE"}"#, #"{"a":1,"b":[true,"app VALUE"]}"#, #"["app VALUE"]"#,
        #"  "a b": "app VALUE","#, #"CMD [ "sh", "-c", "app VALUE" ]"#, #"a.b = "app VALUE""#,
        #"const a = "app VALUE";"#, #"os.system("app VALUE")"#, #"<a b="c" d="app VALUE"/>"#,
        "a:\n  \"app VALUE\"", "a: \"app\n  VALUE\"\r\n", "[\n \"a\",\n \"app VALUE\"\n]",
        "a = \"\"\"\napp VALUE\n\"\"\"",
        "a = f({\n b = \"app VALUE\"\n})", "a = <<-EOF\n  app VALUE\n  EOF", "RUN <<EOF\napp VALUE\nEOF",
        "CMD [\"a\", \\\n \"app VALUE\"]", "name: 5\" disk\nrun: app VALUE", "a: |\n  b: \"app VALUE\"",
        "#!/bin/sh\ncat <<'EOF'\na: \"app VALUE\"\nEOF", "sh -c VALUE", "eval VALUE", "eval app <<< VALUE",
        #"app "${a//b/VALUE}""#,
    ]

    @Test("a value may have a variable where no shell expands it by mistake", arguments: literalPositions)
    func literalPosition(text: String) {
        #expect(!refusesVariables(text))
        #expect(!diagnostics(text, filter: "shell").hasPrefix("Error"))
    }

    @Test("only a second shell filter protects a value from a second evaluation", arguments: TemplateFilter.allCases)
    func quotedTwice(filter: TemplateFilter) {
        #expect(refusesVariables("eval app VALUE", after: [filter]) == (filter != .shell))
    }

    private static let nearMisses: [String] = [
        "secret db#p", " secret db | yaml ", "secretsmanager:db", "secert:db", "secret/db",
        "ssm /a/b", "\nsecret:db", "arn:aws:secretsmanager:r:1:secret:db", " with secret \"db\" ",
        "- $a := secret (print $b) -", " (secret \"db\").Data ", " op://prod/db/password ", "vault:secret/db#p",
        " .Data.data.password | toJSON ",
        ".DB_PASSWORD", " tojson .NAME ", "- .S3_KEY | quote ", "\u{A0}secret:db",
    ]

    @Test("a near miss is refused unless it is escaped", arguments: nearMisses)
    func nearMiss(content: String) {
        #expect(diagnostics("a\n{{\(content)}}").hasPrefix("Error: line 2 of 't': this "))
        #expect(diagnostics("{{\\\(content)}}").isEmpty)
    }

    @Test("a Go template's field that names no secret is refused only by --strict", arguments: [".VERSION", " .NAME "])
    func upperCaseField(content: String) {
        #expect(diagnostics("{{\(content)}}").hasPrefix("Strict: line 1 of 't': this "))
        #expect(diagnostics("{{\\\(content)}}").isEmpty)
    }

    @Test(
        "an invisible character anywhere in a placeholder is harmless, or is named",
        arguments: ["\u{A0}", "\u{200B}", "\u{202F}", "\u{3000}", "\u{FEFF}"], ["secret:db#p|json ", " ssm:/a "])
    func invisibleCharacter(character: String, content: String) throws {
        let expected = try Template("{{\(content)}}", path: "t").references
        for index in content.indices {
            let text = "{{\(content[..<index])\(character)\(content[index...])}}"
            if (try? Template(text, path: "t").references) == expected { continue }
            let error = #expect(throws: (any Error).self) { try Template(text, path: "t").render(FetchedVersions()) }
            #expect(error.map { "\($0)".contains("invisible character U+") } == true, "\(text)")
        }
    }

    private static let otherExpressions: [String] = [
        " $labels.instance ", " .Values.secret | quote ", "- include \"secret\" . -", "- with .Values.secret ",
        " secret ", "- secret -", " secret | default('a') ", " secret if a else b ", " secret ~ 'a' ", " secret.name ",
        " secret['a'] ", " secrets.TOKEN ", " secret_key ", "#secret", "secure: true", " lookup('env', 'secret') ",
        ".ID", ".Name", " .URL.Path ", "\u{A0}name\u{A0}",
    ]

    @Test("other template languages pass", arguments: otherExpressions)
    func otherLanguage(content: String) { #expect(diagnostics("{{\(content)}}").isEmpty) }
}
