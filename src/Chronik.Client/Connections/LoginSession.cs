using Chronik.Protocol.Clients;

namespace Chronik.Client;

/// <summary>The login of one connection. A broker closes a connection whose login has ended (KIP-368).</summary>
internal sealed class LoginSession(string address, string clientId, Stream stream, SaslCredentials credentials)
{
    private Deadline _nextLogin;

    /// <summary>True if it is time to log in again.</summary>
    public bool IsDue => _nextLogin.HasPassed;

    /// <exception cref="ClientException">The broker refuses the login.</exception>
    public async Task LogInAsync(CancellationToken stop)
    {
        SaslLogin steps = new(credentials);
        byte[] lengthPrefix = new byte[sizeof(int)];
        while (steps.NextFrame(clientId) is { } request)
        {
            await stream.WriteAsync(request, stop).ConfigureAwait(false);
            await stream.ReadExactlyAsync(lengthPrefix, stop).ConfigureAwait(false);
            byte[] answer = SaslLogin.BufferFor(lengthPrefix);
            await stream.ReadExactlyAsync(answer, stop).ConfigureAwait(false);
            steps.Read(answer);
        }

        if (steps.Refusal is { } refusal) throw new ClientException($"{address} refuses the login of {credentials}: {refusal}");
        _nextLogin = steps.RenewAfter is { } wait ? Deadline.In(wait) : Deadline.Never;
    }
}
