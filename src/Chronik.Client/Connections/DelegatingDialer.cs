namespace Chronik.Client;

/// <summary>A dialer that has the addresses and the advice of another one, and opens connections in its own way.</summary>
internal abstract class DelegatingDialer(IDialer inner) : IDialer
{
    public IEnumerable<string> First => inner.First;

    public string AdviceForFirst => inner.AdviceForFirst;

    public string AdviceForNamed => inner.AdviceForNamed;

    protected IDialer Inner => inner;

    public string AddressOf(int id, string host, int port) => inner.AddressOf(id, host, port);

    public abstract Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop);
}
