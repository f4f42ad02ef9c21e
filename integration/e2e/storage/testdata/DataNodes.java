import java.io.File;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.MiniDFSCluster;

/** Runs an HDFS with three data nodes and small blocks. Each byte of input stops a data node. Answers begin with "port ". */
public class DataNodes {
    public static void main(String[] args) throws Exception {
        var settings = new HdfsConfiguration();
        settings.setLong("dfs.blocksize", 1 << 20);
        var hdfs = new MiniDFSCluster.Builder(settings, new File(args[0])).numDataNodes(3).build();
        System.out.println("port " + hdfs.getNameNodePort());
        while (System.in.read() >= 0) {
            int port = hdfs.getDataNodes().get(0).getXferPort();
            hdfs.stopDataNode(0);
            System.out.println("port " + port);
        }
        System.exit(0);
    }
}
