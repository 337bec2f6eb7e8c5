using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>The login of one connection. A broker closes a connection whose login has ended (KIP-368).</summary>
/// <param name="getLogin">Runs for each login. Throws a <see cref="ClientException"/> if it has none.</param>
internal sealed class LoginSession(string address, string clientId, Stream stream, Func<CancellationToken, Task<SaslCredentials>> getLogin)
{
    private static readonly TimeSpan PauseWithoutLogin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LoginPatience = TimeSpan.FromMilliseconds(500);

    private Deadline _nextLogin;
    private Task<SaslCredentials>? _nextCredentials; // A call that was too slow for the last attempt.

    /// <summary>True if it is time to log in again.</summary>
    public bool IsDue => _nextLogin.HasPassed;

    /// <exception cref="ClientException">There is no login, or the broker does not accept it.</exception>
    public async Task LogInFirstAsync(CancellationToken stop) =>
        await ExchangeAsync(await getLogin(stop).ConfigureAwait(false), stop).ConfigureAwait(false);

    /// <summary>Logs in again, when that <see cref="IsDue"/>.</summary>
    /// <exception cref="IOException">The broker has refused the login, or has closed the connection.</exception>
    public async Task LogInAsync(CancellationToken stop)
    {
        // The former login is due after half of its time, so it may still be valid. A request need not wait for a slow vault.
        Task<SaslCredentials> next = _nextCredentials ?? GetLoginAsync();
        await ((Task)next.WaitAsync(LoginPatience, stop)).Quietly();
        _nextCredentials = next.IsCompleted ? null : next;
        if (!next.IsCompletedSuccessfully)
        {
            _nextLogin = Deadline.In(PauseWithoutLogin);
            return;
        }

        try
        {
            await ExchangeAsync(await next.ConfigureAwait(false), stop).ConfigureAwait(false);
        }
        catch (ClientException e)
        {
            // A broker also refuses a right login here, if it names another user than before. A new connection decides.
            throw new IOException($"a login cannot be renewed with another user or a wrong secret, so it needs a new one ({e.Message})");
        }
    }

    private async Task<SaslCredentials> GetLoginAsync() => await getLogin(CancellationToken.None).ConfigureAwait(false);

    private async Task ExchangeAsync(SaslCredentials credentials, CancellationToken stop)
    {
        SaslLogin steps = new(credentials);
        byte[] lengthPrefix = new byte[sizeof(int)];
        try
        {
            while (steps.NextFrame(clientId) is { } request)
            {
                await stream.WriteAsync(request, stop).ConfigureAwait(false);
                await stream.ReadExactlyAsync(lengthPrefix, stop).ConfigureAwait(false);
                byte[] answer = SaslLogin.BufferFor(lengthPrefix);
                await stream.ReadExactlyAsync(answer, stop).ConfigureAwait(false);
                steps.Read(answer);
            }
        }
        catch (IOException) when (credentials.Mechanism == SaslClient.Bearer && steps.Request is SaslAuthenticateRequest)
        {
            throw new ClientException($"{address} has closed the connection without judging the token. It may not know its key yet.")
            {
                IsTemporary = true,
            };
        }

        if (steps.Refusal is { } refusal)
            throw new ClientException($"{address} refuses the login of {credentials}: {refusal}") { IsWrongLogin = true };
        _nextLogin = steps.RenewAfter is { } wait ? Deadline.In(wait) : Deadline.Never;
    }
}
