using System.Diagnostics;
using System.Text.Json;
using Chronik.Security;
using Chronik.Storage;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.Tokens;

namespace Chronik.Gateway.Access;

/// <summary>
/// The public keys of an issuer of tokens, from a file or a web server. They are loaded at the start, on a timer, and when a token names a
/// new one. A failed attempt keeps the former keys. Thread-safe.
/// </summary>
/// <param name="location">A JSON Web Key Set: file, https, or http on this machine.</param>
/// <param name="time">The clock.</param>
/// <param name="authorities">Those of the web server's certificate; null for those of the operating system.</param>
internal sealed class BearerKeys(Uri location, TimeProvider time, TrustStore? authorities = null)
{
    private const string TrustAdvice = "Check the authority in the option ssl.truststore.location of the listener's sasl.jaas.config.";
    private const int BytesMax = 1 << 20;

    /// <summary>Clients can invent names of keys, and must not make this node ask for each of them.</summary>
    private static readonly TimeSpan UnknownKeyInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        AllowAutoRedirect = false,
        Proxy = OutboundProxy.Default,
        SslOptions = OutboundTls.Trusting(new ServerTrust(authorities, TrustAdvice)),
        PooledConnectionLifetime = TimeSpan.FromMinutes(1), // The issuer's address may change.
    })
    {
        Timeout = RequestTimeout,
        MaxResponseContentBufferSize = BytesMax,
    };

    private readonly Lock _lock = new();
    private volatile Loaded _loaded = new([], null);
    private Task _loading = Task.CompletedTask;
    private long? _unknownKeyLoadAt;

    /// <summary>The time between two loads. A key that the issuer has withdrawn is accepted for so long.</summary>
    public TimeSpan RefreshInterval { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>The pause after a failure. It doubles with each further one.</summary>
    public TimeSpan FirstBackoff { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The longest pause after a failure.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Loads the keys now and then again, until the node stops. Logs skipped keys, and when failures begin and end.</summary>
    public async Task RefreshAsync(Action<LogLevel, string> log, CancellationToken stopping)
    {
        int failures = 0;
        IReadOnlyList<SkippedKey> logged = [];
        while (!stopping.IsCancellationRequested)
        {
            await StartOrJoinLoad().ConfigureAwait(false);
            if (stopping.IsCancellationRequested) return;
            Loaded loaded = _loaded;
            foreach (SkippedKey key in loaded.Skipped.Except(logged))
            {
                LogLevel level = key.IsForSignatures ? LogLevel.Warning : LogLevel.Information;
                log(level, $"the key {SaslStep.Shown(key.Id)} of the issuer of tokens is skipped: {key.Reason}");
            }

            logged = loaded.Skipped;
            if (loaded.Problem is null && failures > 0) log(LogLevel.Information, $"the keys of {ShownLocation} are loaded");
            if (loaded.Problem is not null && failures == 0)
            {
                string meanwhile = loaded.Keys.Count > 0 ? "the former keys stay" : "no client can log in with a token";
                log(LogLevel.Warning, $"{loaded.Problem}; this node tries again, and {meanwhile} until then");
            }

            failures = loaded.Problem is null ? 0 : failures + 1;
            TimeSpan pause = failures == 0 ? RefreshInterval : ExponentialBackoff.After(failures, FirstBackoff, MaxBackoff);
            await Task.Delay(pause, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>All keys. Waits a few seconds for new ones if a key is not known, unless the issuer is known to fail.</summary>
    public Loaded GetOrWaitForKeys(string keyId)
    {
        Loaded before = _loaded;
        if (before.Has(keyId)) return before;

        // Each waiting login blocks a thread, so logins do not wait if the last load has failed.
        TimeSpan patience = before.Problem is null ? RequestTimeout : TimeSpan.Zero;
        long began = Stopwatch.GetTimestamp();
        Task earlier;
        lock (_lock) earlier = _loading;
        if (!earlier.Wait(patience)) return Unanswered();
        if (_loaded is var joined && joined.Has(keyId)) return joined;

        // Only a load that begins after the token has arrived can prove that its key does not exist.
        if (LoadUnlessRecent() is not { } later) return _loaded with { MayBeOutdated = true };
        TimeSpan left = patience - Stopwatch.GetElapsedTime(began);
        return later.Wait(left > TimeSpan.Zero ? left : TimeSpan.Zero) ? _loaded : Unanswered();

        Loaded Unanswered()
        {
            Loaded now = _loaded;
            return now with { Problem = now.Problem ?? $"{ShownLocation} has not answered yet" };
        }
    }

    private string ShownLocation => Model.AddressText.WithoutSecrets($"{location}");

    /// <summary>
    /// True if the JSON has an array "keys". An empty array withdraws all keys. Other JSON, such as a server's error message, must not do
    /// that, although the library reads it as an empty key set too.
    /// </summary>
    private static bool ListsKeys(string text) =>
        JsonElement.Parse(text).TryGetProperty("keys", out JsonElement keys) && keys.ValueKind == JsonValueKind.Array;

    /// <summary>Null if an unknown key has caused a load a short time ago.</summary>
    private Task? LoadUnlessRecent()
    {
        lock (_lock)
        {
            if (_unknownKeyLoadAt is { } at && time.GetElapsedTime(at) <= UnknownKeyInterval) return null;
            _unknownKeyLoadAt = time.GetTimestamp();
            return StartOrJoinLoad();
        }
    }

    private Task StartOrJoinLoad()
    {
        lock (_lock)
        {
            if (_loading.IsCompleted) _loading = Task.Run(LoadAsync);
            return _loading;
        }
    }

    private async Task LoadAsync()
    {
        try
        {
            string text = location.IsFile
                ? await File.ReadAllTextAsync(location.LocalPath).ConfigureAwait(false)
                : await _http.GetStringAsync(location).ConfigureAwait(false);

            (List<SecurityKey> keys, List<SkippedKey> skipped) = PublishedKeys.Read(text);
            string? problem = keys.Count > 0 ? null : $"{ShownLocation} has no keys for signatures";
            _loaded = new Loaded(keys.Count > 0 || ListsKeys(text) ? keys : _loaded.Keys, problem) { Skipped = skipped };
        }
        catch (Exception e)
        {
            // The library does not say what it throws for a damaged set, and no failure may end the timer.
            _loaded = _loaded with { Problem = $"{ShownLocation} cannot be read: {OutboundTls.ReasonOf(e)}" };
        }
    }

    /// <param name="Keys">The keys that the issuer has listed last.</param>
    /// <param name="Problem">Why they may be incomplete; null if the last attempt was successful.</param>
    internal sealed record Loaded(IReadOnlyList<SecurityKey> Keys, string? Problem)
    {
        /// <summary>True if the issuer was not asked for the wanted key, and may have published it since the last load.</summary>
        public bool MayBeOutdated { get; init; }

        public IReadOnlyList<SkippedKey> Skipped { get; init; } = [];

        public bool Has(string keyId) => Keys.Any(key => key.KeyId == keyId);
    }
}
