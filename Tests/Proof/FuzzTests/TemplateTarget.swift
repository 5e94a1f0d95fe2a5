@testable import SecretReader

extension FuzzTarget {
    private static let templateTexts = [
        "# it's\nA=\"a\"{{secret:db#p|shell}} \"$(case a in a) b ${c:-d} $((1));; esac)\" <<-'EOF'\n\t`a`\n\tEOF\n",
        "---\na: &b {{ssm:/a:1|yaml}}\nc: [\"d\", {e: {{secret:db|json}}}]\nf: |\n  g: 'h'\n",
        "<?xml?><a b='{{secret:db|xml}}'><!-- c --><![CDATA[d]]></a>\ne={{secret:db|base64|properties}}",
        "#!/bin/sh\nsh -c \"a $b{{secret:db}}\" <<EOF\nc: \"x://d:{{secret:db}}@e/?f={{ssm:g}}\"\nEOF\n",
        #"{"a": [{{secret:db}}, -{{secret:db}}], /* b */ "c": "{{secret:db|raw}}\\{{secret:db}}"}"#,
        #"{{ secret | quote }} {{\ with $a := secret "db" }} {{\ op://a/b }} {{resolve:secretsmanager:db:SecretString:p}}"#,
    ]

    static let templates = FuzzTarget("templates", texts: templateTexts) { input in
        // Every scanner also gets the raw input, in which the byte 0xFF stands for a placeholder.
        for filter in TemplateFilter.allCases {
            precondition(Placement.scan(input[...], for: filter).keys.allSatisfy { input[$0] == Placement.marker })
        }
        let unfiltered = [
            URLScanner.scan(input[...]), JSONDocumentScanner.scanMembers(input[...]),
            JSONDocumentScanner.scan(input[...])?.values ?? [:], ConfigLine.scanUnfiltered(input[...]),
            ShellScanner.scanUnescaped(input[...], filter: nil, isScript: true),
        ]
        precondition(unfiltered.flatMap(\.keys).allSatisfy { input[$0] == Placement.marker })
        return (try? Template(input.text, path: "fuzz")) != nil
    }
}
