using Chronik.Cli;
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

    [Fact]
    public void Only_a_machine_without_any_libssl_is_told_to_install_it()
    {
        Assert.Null(OpenSsl.Problem);
        Assert.Null(OpenSsl.Find(name => name == "libssl.so.1.1"));
        Assert.Contains("Install the package libssl3", OpenSsl.Find(_ => false), StringComparison.Ordinal);
    }
}
