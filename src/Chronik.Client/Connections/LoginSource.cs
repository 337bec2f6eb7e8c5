using System.Globalization;
using Chronik.Protocol.Clients;

namespace Chronik.Client;

/// <summary>
/// Calls the application's GetLogin. Logins that overlap share one call, so a vault that hangs does not get a call, and a blocked thread,
/// from each connection. Thread-safe.
/// </summary>
/// <param name="timeout">After this time a call is cancelled, and the next login makes a new one.</param>
internal sealed class LoginSource(
    Func<CancellationToken, Task<ChronikLogin>> getLogin, string mechanism, TimeSpan timeout, Action<string> warn)
{
    private readonly Lock _lock = new();
    private Task<Result>? _call;

    /// <exception cref="ClientException">GetLogin has failed, or has not returned before <paramref name="limit"/>.</exception>
    public async Task<SaslCredentials> GetAsync(CancellationToken limit)
    {
        Task<Result> call;
        lock (_lock)
        {
            bool isFailing = _call is { IsCompletedSuccessfully: true, Result.Login: null };
            if (_call is null or { IsCompleted: true }) _call = CallAsync(isFailing);
            call = _call;
        }

        await ((Task)call).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Result result = call.IsCompleted ? await call.ConfigureAwait(false) : new(null, "GetLogin has not returned in time");
        return result.Login?.ToCredentials(mechanism) ?? throw new ClientException(result.Problem) { IsTemporary = true };
    }

    private async Task<Result> CallAsync(bool isFailing)
    {
        using CancellationTokenSource limit = new(timeout);
        CancellationToken token = limit.Token;
        string problem;
        try
        {
            // Task.Run and WaitAsync also bound a function that blocks, or ignores its token.
            if (await Task.Run(() => getLogin(token), token).WaitAsync(token).ConfigureAwait(false) is { } login) return new(login, "");
            problem = "GetLogin has returned null";
        }
        catch (Exception e)
        {
            problem = token.IsCancellationRequested
                ? string.Create(CultureInfo.InvariantCulture, $"GetLogin has not returned within {timeout.TotalSeconds:0.#} s")
                : $"GetLogin has failed with {e.GetType().Name}: {e.Message}";
        }

        if (!isFailing) warn($"{problem.TrimEnd('.')}. It is called again.");
        return new(null, problem);
    }

    private sealed record Result(ChronikLogin? Login, string Problem);
}
