using System.Text.RegularExpressions;
using Chronik.Security;
using Microsoft.Extensions.Logging;

namespace Chronik.Gateway.Access;

/// <summary>Says who logged in and who could not, and why. Never passwords or tokens. Thread-safe.</summary>
/// <remarks>
/// Clients reconnect many times a second after a failure, so the same line is logged once a minute. Clients also choose their names, so
/// failures from one address that differ only in names and numbers are the same line.
/// </remarks>
internal sealed partial class LoginLog(ILogger log, TimeProvider time)
{
    private const int LinesMax = 10_000;

    private readonly LogLimiter _logins = new(time, TimeSpan.FromMinutes(1), LinesMax);
    private readonly LogLimiter _failures = new(time, TimeSpan.FromMinutes(1), LinesMax);

    public void Succeeded(Client client, string mechanism)
    {
        if (_logins.Allows((client.Principal.Text, client.Host, mechanism))) LogSucceeded(log, client.Principal, client.Host, mechanism);
    }

    /// <param name="client">The client, as far as it is known.</param>
    /// <param name="reason">On one line, and without secrets.</param>
    public void Failed(Client client, string reason)
    {
        if (!_failures.Allows((client.Host, NameOrNumber().Replace(reason, "")), out long omitted)) return;
        if (omitted > 0) LogOmitted(log, omitted);
        LogFailed(log, client.Host, reason);
    }

    /// <summary>
    /// Matches from the first quote to the last, because a name may contain quotes itself. Matches a number only after a space, so that
    /// SCRAM-SHA-256 and SCRAM-SHA-512 stay different.
    /// </summary>
    [GeneratedRegex(@"'.*'|(?<= )-?[0-9]+")]
    private static partial Regex NameOrNumber();

    [LoggerMessage(Level = LogLevel.Information, Message = "{Principal} logged in from {Host} with {Mechanism}")]
    private static partial void LogSucceeded(ILogger log, Principal principal, string host, string mechanism);

    [LoggerMessage(Level = LogLevel.Warning, Message = "a client at {Host} could not log in: {Reason}")]
    private static partial void LogFailed(ILogger log, string host, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Count} more failed logins were not logged")]
    private static partial void LogOmitted(ILogger log, long count);
}
