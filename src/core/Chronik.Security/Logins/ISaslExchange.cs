namespace Chronik.Security;

/// <summary>One login by one mechanism.</summary>
internal interface ISaslExchange
{
    /// <summary>Takes the next token of the client. After a failure or an identity there is no next one.</summary>
    SaslStep Next(ReadOnlySpan<byte> token, Users users);
}

/// <summary>The answer to a token.</summary>
internal sealed record SaslStep
{
    /// <summary>The bytes for the client.</summary>
    public byte[] Answer { get; private init; } = [];

    /// <summary>The identity of the client once the login is complete.</summary>
    public SaslIdentity? Identity { get; private init; }

    /// <summary>Why the login failed, for the log; null while it has not. Names in it are <see cref="Shown"/>.</summary>
    public string? Failure { get; private init; }

    /// <summary>A text that the client may read; null: the same general text for every failure.</summary>
    public string? TextForClient { get; private init; }

    /// <summary>True if the login failed because this node cannot check it now, so the credentials may be right.</summary>
    public bool IsUndecided { get; private init; }

    /// <summary>
    /// The login cannot be checked now. The connection ends without an answer: clients try again after that, but give up after
    /// SASL_AUTHENTICATION_FAILED.
    /// </summary>
    public static SaslStep Undecided(string failure) => new() { Failure = failure, IsUndecided = true };

    /// <summary>The client has to send another token.</summary>
    public static SaslStep Continue(byte[] answer) => new() { Answer = answer };

    /// <summary>The client has proved its identity.</summary>
    public static SaslStep Complete(byte[] answer, SaslIdentity identity) => new() { Answer = answer, Identity = identity };

    /// <summary>A name that anybody may have sent, in a form that cannot break a log: short, quoted, and on one line.</summary>
    public static string Shown(string name)
    {
        const int longest = 100;
        string start = name.Length > longest ? name[..longest] + "…" : name;
        return $"'{string.Concat(start.Select(letter => char.IsControl(letter) ? '?' : letter))}'";
    }

    /// <summary>The login failed.</summary>
    public static SaslStep Fail(string failure, string? textForClient = null) => new() { Failure = failure, TextForClient = textForClient };

    /// <summary>The login failed for a reason that the client gets, too. It must tell nothing about users or passwords.</summary>
    public static SaslStep FailOpenly(string failure) => Fail(failure, $"Authentication failed: {failure}");
}

/// <summary>The result of a login.</summary>
/// <param name="Principal">The client.</param>
/// <param name="ExpiresMs">When its token ends; null: never.</param>
/// <param name="IsByToken">Whether it logged in with a delegation token. Such a client cannot create tokens.</param>
internal sealed record SaslIdentity(Principal Principal, long? ExpiresMs = null, bool IsByToken = false);
