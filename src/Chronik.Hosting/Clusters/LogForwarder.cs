using System.Text;
using Microsoft.Extensions.Logging;

namespace Chronik.Hosting;

/// <summary>Writes the broker's log to the application's log. Parses lines such as "TIME LEVEL PART: MESSAGE".</summary>
internal sealed class LogForwarder(ILogger log) : TextWriter
{
    public override Encoding Encoding => Encoding.UTF8;

    public override void WriteLine(string? value)
    {
        string[] parts = (value ?? "").Split(' ', 3);
        if (parts.Length == 3 && Enum.TryParse(parts[1], out LogLevel level)) log.Log(level, "{Message}", parts[2]);
        else log.LogInformation("{Message}", value);
    }
}
