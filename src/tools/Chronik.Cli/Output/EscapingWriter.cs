using System.Text;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Passes all text through <see cref="TerminalText.EscapeKeepingLines"/>, so that no command can forget to.</summary>
internal sealed class EscapingWriter(TextWriter target) : TextWriter
{
    public override Encoding Encoding => target.Encoding;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => target.Write(TerminalText.EscapeKeepingLines(value ?? ""));

    public override void WriteLine(string? value) => Write(value + NewLine);

    public override void Flush() => target.Flush();
}
