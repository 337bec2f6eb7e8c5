using System.Net;
using System.Net.Sockets;
using Xunit;

namespace Samples.Tests;

[Trait("Tier", "3")]
public sealed class AccountsTests
{
    private const int Accounts = 12;
    private const int Deposits = 300;

    [Fact]
    public async Task Each_acknowledged_deposit_counts_once_after_a_node_is_killed()
    {
        int[] ports = FreePorts(6);
        using AccountsNode first = new(1, ports[..3], ports[3..]);
        using AccountsNode second = new(2, ports[..3], ports[3..]);
        using AccountsNode third = new(3, ports[..3], ports[3..]);
        foreach (AccountsNode node in (AccountsNode[])[first, second, third])
        {
            node.Type("balance empty"); // A node that answers has joined the cluster.
            await node.WaitForLinesAsync("balance: empty", 1);
        }

        int[] deposits = [.. Enumerable.Range(1, Deposits)];
        foreach (int n in deposits) third.Type($"deposit a{n % Accounts} {n} r{n}");
        await third.WaitForLinesAsync("balance: a", Deposits / 3);
        first.Kill(); // The oldest node also coordinates the shards.
        Assert.NotEmpty(first.Lines("account: a"));
        await third.WaitForLinesAsync("balance: a", Deposits);

        // A repeated deposit changes nothing, and its answer has the balance.
        foreach (int n in deposits[..Accounts]) second.Type($"deposit a{n % Accounts} {n} r{n}");
        Assert.Equal(
            deposits.GroupBy(n => n % Accounts).Select(account => $"balance: a{account.Key} has {account.Sum()}"),
            await second.WaitForLinesAsync("balance: a", Accounts));

        second.Type("deposit other 1 last"); // A duplicate would come before this event.
        foreach (AccountsNode node in (AccountsNode[])[second, third])
        {
            await node.WaitForLinesAsync("ledger: last", 1);
            Assert.Equal(deposits.Select(n => $"ledger: r{n} brings the total to {deposits[..n].Sum()}"), node.Lines("ledger: r"));
        }
    }

    private static int[] FreePorts(int count)
    {
        TcpListener[] listeners = [.. Enumerable.Range(0, count).Select(_ => new TcpListener(IPAddress.Loopback, 0))];
        foreach (TcpListener listener in listeners) listener.Start();
        int[] ports = [.. listeners.Select(listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        foreach (TcpListener listener in listeners) listener.Dispose();
        return ports;
    }
}
