using Chronik.Metadata;
using Chronik.Security;
using Microsoft.Extensions.Logging;

namespace Chronik.Gateway.Access;

/// <summary>
/// Names refused clients with the reason, and the clients that change ACLs, users, quotas and nodes. Has no passwords.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Clients repeat what fails, so the same refusal is logged once a minute. Clients can also invent any number of resource
/// names, so the number of refusals that are logged in a minute is limited too.
/// </remarks>
internal sealed partial class AuditLog(ILogger log, TimeProvider time)
{
    /// <summary>The category of its lines.</summary>
    public const string Category = "Chronik.Audit";

    private const int RefusalsMax = 1_000; // In one interval.
    private const int NameMax = 250; // Letters; the longest name of a topic has 249.
    private const int ChangeMax = 1_000;

    private readonly LogLimiter _refusals = new(time, TimeSpan.FromMinutes(1), RefusalsMax);

    /// <summary>The reason is an <see cref="AclDecision"/> or a text. It becomes a text only if the refusal is logged.</summary>
    internal void Refused<TReason>(
        Client client, AclOperation operation, AclResourceType type, string name, TReason reason, bool isOnlyLogged)
    {
        if (!log.IsEnabled(LogLevel.Warning)) return;
        string principal = Sanitize(client.Principal.Text, NameMax);
        string shown = Sanitize(name, NameMax);
        if (!_refusals.Allows((principal, client.Host, operation, type, shown), out long omitted)) return;
        if (omitted > 0) LogLeft(log, omitted);
        string outcome = isOnlyLogged ? "would be refused" : "refused";
        LogRefused(log, outcome, principal, client.Host, operation.Text(), type.Text(), shown, $"{reason}");
    }

    /// <summary>A client has changed ACLs, users, quotas or nodes.</summary>
    /// <param name="client">The client.</param>
    /// <param name="change">What it has done, such as <c>deleted the rule ...</c>.</param>
    internal void Changed(Client client, string change) =>
        LogChanged(log, Sanitize(client.Principal.Text, NameMax), client.Host, Sanitize(change, ChangeMax));

    /// <summary>Shortens a client's text and replaces its control characters, so that it cannot spoil the log.</summary>
    private static string Sanitize(string text, int max)
    {
        string start = text.Length > max ? text[..max] + "…" : text;
        return start.Any(char.IsControl) ? string.Concat(start.Select(letter => char.IsControl(letter) ? '?' : letter)) : start;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "{Outcome}: {Principal} from {Host} may not {Operation} {ResourceType}:{ResourceName}: {Decision}")]
    private static partial void LogRefused(
        ILogger log, string outcome, string principal, string host, string operation, string resourceType, string resourceName,
        string decision);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Count} more refusals were not logged")]
    private static partial void LogLeft(ILogger log, long count);

    [LoggerMessage(Level = LogLevel.Information, Message = "{Principal} from {Host} {Change}")]
    private static partial void LogChanged(ILogger log, string principal, string host, string change);
}
