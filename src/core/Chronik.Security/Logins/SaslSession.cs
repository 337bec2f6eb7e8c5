using Chronik.Model;

namespace Chronik.Security;

/// <summary>What to do with a request that arrives on a connection.</summary>
internal enum RequestVerdict : byte
{
    /// <summary>Answer it.</summary>
    Serve = 0,

    /// <summary>Answer it with ILLEGAL_SASL_STATE. The connection stays open.</summary>
    Refuse = 1,

    /// <summary>Close the connection without an answer.</summary>
    Close = 2,
}

/// <summary>
/// The login of one connection: the handshake names a mechanism, tokens follow, and then the client has a principal. A client may log in
/// again on the same connection, with the same mechanism and as the same principal.
/// </summary>
/// <remarks>
/// <code>
///   Handshake  -- a mechanism that is enabled -----> Tokens
///   Tokens     -- the exchange is complete --------> LoggedIn
///   LoggedIn   -- another handshake ---------------> Tokens     at most once a second
///   any        -- a failure -----------------------> Failed     the connection ends after the answer
/// </code>
/// </remarks>
/// <param name="options">The listener's SASL settings.</param>
/// <param name="newNonce">Makes a nonce that is never used again; see <see cref="Scram.TextOf"/>.</param>
internal sealed class SaslSession(SaslOptions options, Func<string> newNonce)
{
    private const short HandshakeKey = 17;
    private const short ApiVersionsKey = 18;
    private const short AuthenticateKey = 36;
    private const long ReauthIntervalMs = 1000;

    private State _state = State.Handshake;
    private bool _hasAnsweredApiVersions;
    private ISaslExchange? _exchange;
    private long? _reauthenticatedMs;

    private enum State : byte
    {
        Handshake,
        Tokens,
        LoggedIn,
        Failed,
    }

    /// <summary>The identity of the client; null before the first login is complete.</summary>
    public SaslIdentity? Identity { get; private set; }

    /// <summary>The mechanism that the client chose, or null.</summary>
    public string? Mechanism { get; private set; }

    /// <summary>When the client has to have logged in again; null: never.</summary>
    public long? ExpiresMs { get; private set; }

    /// <summary>
    /// Whether the next frame is a bare token: after a handshake of version 0, tokens have neither header nor error texts.
    /// </summary>
    public bool ExpectsBareToken { get; private set; }

    /// <summary>Whether the login is complete.</summary>
    public bool IsLoggedIn => _state == State.LoggedIn;

    /// <summary>Whether the connection has to be closed after the last answer.</summary>
    public bool HasFailed => _state == State.Failed;

    /// <summary>What to do with a request. Ask before anything of it but the header is read.</summary>
    public RequestVerdict Check(short apiKey, long nowMs)
    {
        switch (_state)
        {
            case State.Handshake when apiKey == ApiVersionsKey:
                return _hasAnsweredApiVersions ? RequestVerdict.Close : RequestVerdict.Serve;
            case State.Handshake:
                return apiKey == HandshakeKey ? RequestVerdict.Serve : RequestVerdict.Close;
            case State.Tokens:
                return apiKey == AuthenticateKey ? RequestVerdict.Serve : RequestVerdict.Close;
            case State.LoggedIn when apiKey == HandshakeKey && MayReauthenticate(nowMs):
                return RequestVerdict.Serve;
            case State.LoggedIn when nowMs >= ExpiresMs:
                return RequestVerdict.Close;
            case State.LoggedIn:
                return apiKey is HandshakeKey or AuthenticateKey ? RequestVerdict.Refuse : RequestVerdict.Serve;
            default:
                return RequestVerdict.Close;
        }
    }

    /// <summary>
    /// ApiVersions was answered without an error. Before the login a client may ask again only after UNSUPPORTED_VERSION.
    /// </summary>
    public void VersionsAnswered() => _hasAnsweredApiVersions = true;

    /// <summary>Answers SaslHandshake. The response lists <see cref="SaslOptions.Mechanisms"/> in any case.</summary>
    public KafkaError Handshake(string mechanism, short version, long nowMs)
    {
        Invariant.Require(_state is State.Handshake or State.LoggedIn);
        _exchange = options.CreateExchange(mechanism, newNonce);
        if (_exchange is null)
        {
            _state = State.Failed;
            return KafkaError.UnsupportedSaslMechanism;
        }

        if (_state == State.LoggedIn) _reauthenticatedMs = nowMs;
        // As in Kafka, a change of mechanism fails only at the first token, because that response can carry an error message.
        if (Mechanism is not null && Mechanism != mechanism) _exchange = new RefusedMechanismChange(mechanism, Mechanism);
        Mechanism ??= mechanism;
        ExpectsBareToken = version == 0;
        _state = State.Tokens;
        return KafkaError.None;
    }

    /// <summary>Answers a token, bare or in SaslAuthenticate.</summary>
    public SaslAnswer Authenticate(ReadOnlySpan<byte> token, Users users)
    {
        Invariant.Require(_state == State.Tokens);
        SaslStep step = _exchange!.Next(token, users);

        // A token passes its checks for the clock skew after its end. Such a login would be closed at its first request, without a cause.
        if (step.Identity?.ExpiresMs <= users.NowMs) step = SaslStep.FailOpenly("the token has expired");
        if (step.Identity is { } changed && Identity is { } before && changed.Principal != before.Principal)
        {
            string text = $"Cannot change principals during re-authentication from {Dotted(before)}: {Dotted(changed)}";
            step = SaslStep.Fail(text, text);
        }

        if (step.Failure is not null)
        {
            _state = State.Failed;
            string phase = Identity is null ? "authentication" : "re-authentication";
            string text = step.TextForClient
                ?? $"Authentication failed during {phase} due to invalid credentials with SASL mechanism {Mechanism}";
            return new(KafkaError.SaslAuthenticationFailed, text, [], 0) { Failure = step.Failure, IsUndecided = step.IsUndecided };
        }

        if (step.Identity is not { } identity) return new SaslAnswer(KafkaError.None, null, step.Answer, LifetimeMs: 0);
        long? lifetime = identity.ExpiresMs is { } expires ? expires - users.NowMs : null;
        long limit = options.MaxReauthMsOf(Mechanism!);
        if (limit > 0) lifetime = Math.Min(lifetime ?? long.MaxValue, limit);
        ExpiresMs = users.NowMs + lifetime;
        Identity = identity;
        ExpectsBareToken = false;
        _state = State.LoggedIn;
        return new SaslAnswer(KafkaError.None, null, step.Answer, lifetime ?? 0);

        static string Dotted(SaslIdentity identity) => $"{identity.Principal.Type}.{identity.Principal.Name}";
    }

    private bool MayReauthenticate(long nowMs) => _reauthenticatedMs is null || nowMs - _reauthenticatedMs >= ReauthIntervalMs;

    private sealed class RefusedMechanismChange(string wanted, string before) : ISaslExchange
    {
        public SaslStep Next(ReadOnlySpan<byte> token, Users users)
        {
            string text = $"SASL mechanism '{wanted}' requested by client is not supported for re-authentication of mechanism '{before}'";
            return SaslStep.Fail(text, text);
        }
    }
}

/// <summary>The answer to a token, as SaslAuthenticate has it. A bare token is answered with the bytes alone, or by closing.</summary>
/// <param name="Error">SASL_AUTHENTICATION_FAILED, or none.</param>
/// <param name="Message">The text for the client. It does not tell whether the user exists.</param>
/// <param name="Bytes">The bytes for the client.</param>
/// <param name="LifetimeMs">After this time the client has to log in again; 0: never.</param>
internal sealed record SaslAnswer(KafkaError Error, string? Message, byte[] Bytes, long LifetimeMs)
{
    /// <summary>Why the login failed, for the log only; null when it did not.</summary>
    public string? Failure { get; init; }

    /// <summary>True if the connection has to be closed without this answer; see <see cref="SaslStep.Undecided"/>.</summary>
    public bool IsUndecided { get; init; }
}
