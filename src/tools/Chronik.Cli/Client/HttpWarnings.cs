using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Reads the headers Warning, in which a node names input that it ignores.</summary>
internal sealed class HttpWarnings
{
    private readonly HashSet<string> _seen = [];

    /// <summary>Returns each text only once, because a command may poll for hours.</summary>
    public string[] NewIn(HttpResponseMessage response) =>
        [.. response.Headers.Warning.Select(warning => TerminalText.Escape(warning.Text.Trim('"'))).Where(_seen.Add)];
}
