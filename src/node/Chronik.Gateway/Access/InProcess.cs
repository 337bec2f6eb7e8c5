using Chronik.Security;

namespace Chronik.Gateway.Access;

/// <summary>
/// A feature of connections from the broker's own process, such as those of an application that hosts it. They may do everything, unless
/// they act for a user of the console. No client that connects through a port can have it.
/// </summary>
internal sealed class InProcess
{
    public static readonly InProcess Feature = new();

    /// <summary>No login leads to this type of principal.</summary>
    public static readonly Principal Principal = new("Process", "self");

    /// <summary>The host in logs.</summary>
    public const string Host = "in-process";

    /// <summary>The process as a client.</summary>
    public static readonly Client Self = new(Principal, Host);

    private InProcess()
    {
    }

    /// <summary>The user whose permissions and quotas count; null for the process itself.</summary>
    public Client? Caller { get; private init; }

    public static InProcess For(Client caller) => new() { Caller = caller };
}
