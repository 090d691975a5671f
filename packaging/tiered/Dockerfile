# The S3 server of compose.yml. MinIO has withdrawn its image, so this installs conda-forge's build, which the tests use too.
FROM mambaorg/micromamba:2.3.3
USER root
RUN micromamba create -y -q -p /opt/minio -c conda-forge minio-server && ln -s /opt/minio/bin/minio /usr/bin/minio
