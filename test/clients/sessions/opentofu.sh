# Applies the configuration of docs/clients.md with OpenTofu. The provider comes from the folder `plugins` beside its `bin`, where
# conda-forge installs it, so that no registry is asked.
set -euo pipefail
plugins=$(dirname "$(command -v tofu)")/../plugins
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

sed -n '/^```hcl$/,/^```$/p' "$FLOTILLA_DOCS/clients.md" | grep -v '^```' >main.tf
printf 'provider_installation {\n  filesystem_mirror { path = "%s" }\n}\n' "$plugins" >tofurc
export HOME=$work TF_CLI_CONFIG_FILE=$work/tofurc CHECKPOINT_DISABLE=1 TF_INPUT=0 TF_CLI_ARGS=-no-color
export TF_VAR_endpoint=$FLOTILLA_ENDPOINT AWS_ENDPOINT_URL=$FLOTILLA_ENDPOINT AWS_EC2_METADATA_DISABLED=true

tofu init
tofu apply -auto-approve
# The exit code is 2 if the plan has a change.
tofu plan -detailed-exitcode
grep -q '"stream_arn": *"arn:aws:dynamodb:' terraform.tfstate
