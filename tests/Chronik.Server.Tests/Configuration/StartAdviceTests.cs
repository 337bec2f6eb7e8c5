using Chronik.Server.Configuration;

namespace Chronik.Server.Tests;

public sealed class StartAdviceTests
{
    [Fact]
    public void A_denied_file_gets_its_cure_however_deep_the_cause_is()
    {
        ChronikStartException failure = new("chronik.data", new IOException("wal", new UnauthorizedAccessException()));
        Assert.Contains("as the owner of the files", CommandLine.AdviceFor(failure), StringComparison.Ordinal);
        Assert.Empty(CommandLine.AdviceFor(new("chronik.data", new IOException("wal"))));
    }
}
